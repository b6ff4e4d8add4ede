#include "console/core/engine/selection.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/marked.h"
#include "console/core/text/name_match.h"

bool selection_is_many(const struct action_spec *spec)
{
    return spec->marks != nullptr || strpbrk(spec->topic, "*?[") != nullptr;
}

void selection_prefer_partition(struct action_spec *spec, const struct model *m)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition = 0;
    if (spec->partition < 0 && text_parse_partition(spec->topic, topic, sizeof topic, &partition) &&
        model_find_partition(m, topic, partition) != nullptr) {
        memcpy(spec->topic, topic, strlen(topic) + 1);
        spec->partition = partition;
    }
}

/* `flags` has an array for each topic of the snapshot, or NULL if none of it is selected. */
static bool flag_mark(const struct model *m, struct action_mark mark, bool **flags,
                      struct arena *arena, struct err_text *text)
{
    const struct model_topic *t = model_find_topic(m, mark.topic);
    if (t == nullptr || t->error != nullptr) {
        return ERR_FAIL(text, false, "topic %.249s: %s%s", mark.topic,
                        t == nullptr ? "not found" : t->error,
                        name_match_suggest_topic(m, mark.topic, TEXT_BUFFER));
    }
    bool **of_topic = &flags[t - m->topics];
    if (*of_topic == nullptr) {
        *of_topic = arena_array(arena, (size_t)t->partition_count + 1, sizeof(bool));
    }
    if (mark.number < 0) {
        memset(*of_topic, true, (size_t)t->partition_count);
        return true;
    }
    const struct model_partition *p = model_find_partition(m, mark.topic, mark.number);
    if (p == nullptr) {
        return ERR_FAIL(text, false, "partition %.249s-%d: not found", mark.topic,
                        (int)mark.number);
    }
    (*of_topic)[p - t->partitions] = true;
    return true;
}

static bool flag_selection(const struct action_spec *spec, const struct model *m, bool **flags,
                           struct arena *arena, struct err_text *text)
{
    if (!selection_is_many(spec)) {
        return flag_mark(m, (struct action_mark){spec->topic, spec->partition}, flags, arena, text);
    }
    if (spec->mark_count == 0 && str_equal(spec->topic, MARKED_ARGUMENT)) {
        return ERR_FAIL(text, false, "no topic or partition is marked");
    }
    bool exists = true;
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        exists = exists && flag_mark(m, *mark, flags, arena, text);
    }
    FOR_EACH(t, m->topics, spec->marks == nullptr ? m->topic_count : 0) {
        if (t->error == nullptr && model_topic_matches(t, spec->topic)) {
            exists = exists && flag_mark(m, (struct action_mark){t->name, spec->partition}, flags,
                                         arena, text);
        }
    }
    return exists;
}

bool selection_resolve(const struct action_spec *spec, const struct model *m, struct arena *arena,
                       struct selection *out, struct err_text *text)
{
    bool **flags = arena_array(arena, (size_t)m->topic_count + 1, sizeof *flags);
    *out = (struct selection){};
    if (!flag_selection(spec, m, flags, arena, text)) {
        return false;
    }
    for (int i = 0; i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        if (flags[i] == nullptr) {
            continue;
        }
        *ARENA_PUSH(arena, out->topics, out->topic_count) = t;
        for (int k = 0; k < t->partition_count; k++) {
            if (flags[i][k]) {
                *ARENA_PUSH(arena, out->partitions, out->partition_count) = &t->partitions[k];
            }
        }
    }
    if (out->topic_count == 0) {
        return ERR_FAIL(text, false, "no topic matches %.249s", spec->topic);
    }
    return true;
}

char *selection_describe_topics(const struct selection *s, char out[TEXT_MAX])
{
    return s->topic_count == 1 ? text_format(out, "topic %s", TEXT_SAFE(s->topics[0]->name))
                               : text_format(out, "%d topics", s->topic_count);
}

char *selection_describe(const struct selection *s, char out[TEXT_MAX])
{
    const char *topics = selection_describe_topics(s, TEXT_BUFFER);
    int whole_count = ARRAY_SUM(int, t, s->topics, s->topic_count, (*t)->partition_count);
    if (s->partition_count == whole_count) {
        return text_format(out, "%s", topics);
    }
    return s->partition_count == 1
               ? text_format(out, "%s-%d", TEXT_SAFE(s->topics[0]->name),
                             (int)s->partitions[0]->partition)
               : text_format(out, "%d partitions of %s", s->partition_count, topics);
}

enum err selection_parse_brokers(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct action_brokers brokers;
    if (strchr(word, ',') == nullptr) {
        return action_spec_set_broker(spec, word, text);
    }
    if (!action_parse_brokers(spec, word, &brokers) || brokers.count > SELECTION_MAX_BROKERS) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.100s: expected up to %d different broker ids, such as 3,4", word,
                        SELECTION_MAX_BROKERS);
    }
    selection_set_brokers(spec, brokers);
    return ERR_NONE;
}

void selection_set_brokers(struct action_spec *spec, struct action_brokers brokers)
{
    spec->marks = arena_array(&spec->arena, (size_t)brokers.count + 1, sizeof *spec->marks);
    spec->mark_count = brokers.count;
    for (int i = 0; i < brokers.count; i++) {
        spec->marks[i] = (struct action_mark){"", brokers.ids[i]};
    }
}

bool selection_has_several_brokers(const struct action_spec *spec)
{
    return spec->broker == MODEL_NO_BROKER && spec->mark_count > 0 &&
           spec->mark_count <= SELECTION_MAX_BROKERS && spec->marks[0].topic[0] == '\0';
}

struct action_brokers selection_brokers(const struct action_spec *spec,
                                        int32_t ids[SELECTION_MAX_BROKERS])
{
    if (!selection_has_several_brokers(spec)) {
        ids[0] = spec->broker;
        return (struct action_brokers){ids, 1};
    }
    for (int i = 0; i < spec->mark_count; i++) {
        ids[i] = spec->marks[i].number;
    }
    return (struct action_brokers){ids, spec->mark_count};
}

bool selection_has_broker(const struct action_spec *spec, int32_t broker)
{
    return selection_has_several_brokers(spec)
               ? ARRAY_ANY(mark, spec->marks, spec->mark_count, mark->number == broker)
               : spec->broker == broker;
}

bool selection_check_brokers(const struct action_spec *spec, const struct model *m,
                             struct err_text *text)
{
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    return ARRAY_ALL(id, brokers.ids, brokers.count,
                     action_find_broker(&(struct action_spec){.broker = *id}, m, text) != nullptr);
}

char *selection_spell_brokers(const struct action_spec *spec, char out[TEXT_MAX])
{
    out[0] = '\0';
    action_brokers_list(out, SELECTED_BROKERS(spec));
    return out;
}

char *selection_describe_brokers(const struct action_spec *spec, char out[TEXT_MAX])
{
    return text_format(out, "broker%s %s", selection_has_several_brokers(spec) ? "s" : "",
                       selection_spell_brokers(spec, TEXT_BUFFER));
}
