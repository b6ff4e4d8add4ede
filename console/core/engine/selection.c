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
