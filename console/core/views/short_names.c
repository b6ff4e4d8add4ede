#include "console/core/views/short_names.h"

#include "console/core/term/name_set.h"

enum { NEIGHBOURS = 32 }; /* On each side. */

/* Frees `set`. */
static char *shorten(struct name_set *set, const char *name, int cells, char out[TEXT_MAX])
{
    name_set_finish(set);
    if (text_cells(name) <= cells) {
        text_sanitize(name, out);
    } else {
        name_set_fit(set, name, MAX(cells, 1), out);
        for (size_t size = strlen(out); size > 0 && out[size - 1] == ' '; size--) {
            out[size - 1] = '\0';
        }
    }
    name_set_free(set);
    return out;
}

char *short_names_topic(const struct model *m, const char *name, int cells, char out[TEXT_MAX])
{
    struct name_set set = {0};
    const struct model_topic *t = model_find_topic(m, name);
    int at = t == NULL ? 0 : (int)(t - m->topics);
    for (int i = MAX(at - NEIGHBOURS, 0); i < MIN(at + NEIGHBOURS, m->topic_count); i++) {
        name_set_add(&set, m->topics[i].name);
    }
    return shorten(&set, name, cells, out);
}

char *short_names_group(const struct model *m, const char *name, int cells, char out[TEXT_MAX])
{
    struct name_set set = {0};
    const struct model_group *g = model_find_group(m, name);
    int at = g == NULL ? 0 : (int)(g - m->groups);
    for (int i = MAX(at - NEIGHBOURS, 0); i < MIN(at + NEIGHBOURS, m->group_count); i++) {
        name_set_add(&set, m->groups[i].group);
    }
    return shorten(&set, name, cells, out);
}

static void add_clients(struct name_set *set, const struct model *m)
{
    for (int i = 0; m != NULL && i < MIN(2 * NEIGHBOURS, clients_of(m)->count); i++) {
        name_set_add(set, client_label(clients_of(m)->items[i].client_id, TEXT_BUFFER));
    }
}

/* `word` may also be a partition, or a name of any other kind. */
static void shorten_word(const struct model *m, const char *word, int cells, char out[TEXT_MAX])
{
    char topic[TEXT_MAX];
    int32_t partition;
    if (m != NULL && model_find_topic(m, word) != NULL) {
        short_names_topic(m, word, cells, out);
    } else if (m != NULL && model_find_group(m, word) != NULL) {
        short_names_group(m, word, cells, out);
    } else if (m != NULL && text_parse_partition(word, topic, sizeof topic, &partition) &&
               model_find_topic(m, topic) != NULL) {
        const char *number = word + strlen(topic);
        text_add(short_names_topic(m, topic, cells - text_cells(number), out), "%s", number);
    } else {
        struct name_set set = {0};
        add_clients(&set, m);
        name_set_add(&set, word);
        shorten(&set, word, cells, out);
    }
}

/* `align` says how the text is cut if shortening its longest word is not enough. */
static char *shorten_subject(const struct model *m, const char *title, int cells,
                             enum text_align align, char out[TEXT_MAX])
{
    enum { MIN_NAME_CELLS = 12 };
    const char *longest = title;
    for (const char *at = title; *at != '\0'; at += strspn(at, " ,")) {
        longest = strcspn(at, " ,") > strcspn(longest, " ,") ? at : longest;
        at += strcspn(at, " ,");
    }
    char *name = TEXT_FORMAT("%.*s", (int)strcspn(longest, " ,"), longest);
    char *text = TEXT_FORMAT("%.*s", (int)(longest - title), title);
    if (text_cells(title) > cells) {
        shorten_word(m, name, MAX(cells - text_cells(title) + text_cells(name), MIN_NAME_CELLS),
                     out);
    }
    text_add(text, "%s%s", text_cells(title) > cells ? out : name, longest + strlen(name));
    return text_fit(text, MAX(MIN(text_cells(text), cells), 0), align, out);
}

char *short_names_title(const struct model *m, const char *title, int cells, char out[TEXT_MAX])
{
    return shorten_subject(m, title, cells, TEXT_NAME, out);
}

char *short_names_sentence(const struct model *m, const char *sentence, int cells,
                           char out[TEXT_MAX])
{
    return shorten_subject(m, sentence, cells, TEXT_LEFT, out);
}

struct area short_names_draw_panel(const struct model *m, struct screen *s, struct area area,
                                   struct panel_frame frame)
{
    char title[TEXT_MAX];
    frame.title = short_names_title(m, frame.title, panel_title_cells(area, frame), title);
    return panel_draw(s, area, frame);
}
