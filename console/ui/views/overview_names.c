/* Shortens a single name against its neighbours in the snapshot. */
#include <string.h>
#include <sys/param.h>

#include "console/term/name_set.h"
#include "console/ui/views/overview_internal.h"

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

char *overview_topic_name(const struct model *m, const char *name, int cells, char out[TEXT_MAX])
{
    struct name_set set = {0};
    const struct model_topic *t = model_find_topic(m, name);
    int at = t == NULL ? 0 : (int)(t - m->topics);
    for (int i = MAX(at - NEIGHBOURS, 0); i < MIN(at + NEIGHBOURS, m->topic_count); i++) {
        name_set_add(&set, m->topics[i].name);
    }
    return shorten(&set, name, cells, out);
}

char *overview_group_name(const struct model *m, const char *name, int cells, char out[TEXT_MAX])
{
    struct name_set set = {0};
    const struct model_group *g = model_find_group(m, name);
    int at = g == NULL ? 0 : (int)(g - m->groups);
    for (int i = MAX(at - NEIGHBOURS, 0); i < MIN(at + NEIGHBOURS, m->group_count); i++) {
        name_set_add(&set, m->groups[i].group);
    }
    return shorten(&set, name, cells, out);
}

char *overview_client_name(const struct model *m, const struct model_client *client, int cells,
                           char out[TEXT_MAX])
{
    struct name_set set = {0};
    char label[TEXT_MAX];
    const struct model_clients *clients = clients_of(m);
    for (int i = 0; i < MIN(2 * NEIGHBOURS, clients->count); i++) {
        name_set_add(&set, client_label(clients->items[i].client_id, label));
    }
    return shorten(&set, client_label(client->client_id, label), cells, out);
}
