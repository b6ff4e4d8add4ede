#include "console/core/views/command_target.h"

#include "console/core/text/command.h"
#include "console/core/text/name_match.h"

static bool starts_with_placeholder(const struct command *c, const char *name)
{
    return starts_with(c->synopsis + (c->synopsis[0] == '['), name);
}

/* Returns the placeholder for the view's view_target.name, or NULL. */
static const char *own_placeholder(const struct view_ops *ops)
{
    const struct object_kind *kind = ops->object != NULL ? ops->object : ops->rows;
    return kind != NULL ? kind->placeholder : NULL;
}

static bool parse_filter(struct command_target *out, const struct command *c,
                         const char *const words[], int count, struct err_text *text)
{
    char *noun = TEXT_FORMAT("%.*s", (int)strcspn(c->name, " "), c->name);
    const char *line[COMMANDS_MAX_WORDS + 2] = {noun, c->name + strlen(noun) + 1};
    memcpy(line + 2, words, (size_t)count * sizeof *words);
    out->view.command = out->line;
    return c->view->join_command(line, count + 2, out->line, text);
}

static bool parse_partition(struct command_target *out, const char *word, struct err_text *text)
{
    out->view.topic = out->line;
    return text_parse_partition(word, out->line, sizeof out->line, &out->view.partition) ||
           ERR_FAIL(text, false, "%s: expected a partition, such as orders-3", TEXT_SAFE(word));
}

bool command_target_parse(struct command_target *out, const struct command *c,
                          const char *const words[], int count, struct err_text *text)
{
    struct view_target *to = &out->view;
    *to = c->target != NULL ? *c->target : VIEW_TARGET(NULL);
    to->ops = c->view;
    to->partition = ANY_PARTITION;
    to->section = c->section;
    if (count == 0) {
        return true;
    }
    if (c->view->join_command != NULL) {
        return parse_filter(out, c, words, count, text);
    }
    if (starts_with_placeholder(c, "PATTERN")) {
        to->words = words;
        to->word_count = count;
    }
    if (starts_with_placeholder(c, "TOPIC-PARTITION")) {
        return parse_partition(out, words[0], text);
    }
    const char *own = own_placeholder(c->view);
    to->name = own != NULL && starts_with_placeholder(c, own) ? words[0] : NULL;
    if (c->view->parse != NULL) {
        return c->view->parse(to, words + 1, count - 1, text);
    }
    to->topic = starts_with_placeholder(c, "TOPIC") ? words[0] : NULL;
    to->group = starts_with_placeholder(c, "GROUP") ? words[0] : NULL;
    return !starts_with_placeholder(c, "BROKER") ||
           command_parse_broker(words[0], &to->broker, text);
}

static const char *find_argument(struct arena *arena, const struct command *c,
                                 const struct view_target *t)
{
    const char *broker = t->broker == MODEL_NO_BROKER ? NULL : arena_printf(arena, "%d", t->broker);
    const char *const names[][2] = {{"TOPIC", t->topic},
                                    {"GROUP", t->group},
                                    {"BROKER", broker},
                                    {own_placeholder(t->ops), t->name}};
    const char *placeholder = TEXT_FORMAT("%.*s", (int)strcspn(c->synopsis, " ["), c->synopsis);
    int at = FIND_INDEX(i, (int)ARRAY_LENGTH(names), str_equal(names[i][0], placeholder));
    return at < 0 ? NULL : names[at][1];
}

const char *command_target_selected(struct arena *arena, const struct command *c,
                                    const struct view *v)
{
    struct object o = object_selected(v, OBJECT_OF_ROW);
    struct view_target to;
    if (v->table.selection_lost || o.mark_count > 1) {
        return NULL;
    }
    /* A row also leads to objects of other kinds, as a problem leads to its broker. */
    bool has_target = o.row != NULL && view_open_row(v, o.row, &to);
    return text_or(has_target ? find_argument(arena, c, &to) : NULL,
                   find_argument(arena, c, &v->scope));
}

static enum err check_topic(const struct view_target *target, const struct model *m,
                            struct err_text *text)
{
    const struct model_topic *t = target->topic == NULL ? NULL : model_find_topic(m, target->topic);
    if (target->topic != NULL && !target->ops->allows_missing_topic &&
        (t == NULL || t->error != NULL)) {
        return ERR_FAIL(text, t == NULL ? ERR_NOT_FOUND : ERR_IO, "topic %.249s: %s%s",
                        target->topic, t == NULL ? "not found" : t->error,
                        name_match_suggest_topic(m, target->topic, TEXT_BUFFER));
    }
    if (target->ops->object == &object_partition && view_target_has_partition(target) &&
        model_find_partition(m, target->topic, target->partition) == NULL) {
        return ERR_FAIL(text, ERR_NOT_FOUND, "partition %.249s-%d: not found", target->topic,
                        (int)target->partition);
    }
    return ERR_NONE;
}

enum err command_target_check(const struct view_target *target, const struct model *m,
                              struct err_text *text)
{
    const struct view_ops *ops = target->ops;
    RETURN_IF_ERROR(check_topic(target, m, text));
    if (target->group != NULL && !ops->allows_missing_group &&
        model_find_group(m, target->group) == NULL) {
        bool listed = m->parts[MODEL_GROUPS].state == MODEL_READ;
        return ERR_FAIL(text, listed ? ERR_NOT_FOUND : ERR_IO, "group %.255s: %s%s", target->group,
                        listed ? "not found" : "not all groups could be listed",
                        name_match_suggest_group(m, target->group, TEXT_BUFFER));
    }
    if (target->broker != MODEL_NO_BROKER && model_find_broker(m, target->broker) == NULL) {
        return ERR_FAIL(text, ERR_NOT_FOUND, "broker %d: not found", (int)target->broker);
    }
    return ops->check_target == NULL ? ERR_NONE : ops->check_target(target, m, text);
}
