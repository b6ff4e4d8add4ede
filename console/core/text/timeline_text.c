#include "console/core/text/timeline_text.h"

#include "console/base/time_format.h"

enum { MAX_NAMED_NODES = 5 };

static void list_node(char list[TEXT_MAX], int *count, const char *text)
{
    if (++*count <= MAX_NAMED_NODES) {
        text_add(list, "%s%s", *count > 1 ? ", " : "", text);
    } else if (*count == MAX_NAMED_NODES + 1) {
        text_add(list, " and others");
    }
}

char *timeline_describe_sources(const struct model *m, enum history_state state, char out[TEXT_MAX])
{
    static const char *const prefixes[] = {[HISTORY_UNREAD] = "the history is not read yet from",
                                           [HISTORY_READ] = "new events are only in memory on",
                                           [HISTORY_MISSING] = "the history is missing from",
                                           [HISTORY_NOT_OFFERED] = "there is no history from"};
    char nodes[TEXT_MAX] = "";
    char problems[TEXT_MAX] = "";
    int count = 0;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (s->state == state && (state != HISTORY_READ || s->problem[0] != '\0')) {
            list_node(nodes, &count, TEXT_NUMBER(s->node));
            if (strstr(problems, s->problem) == NULL) {
                text_add(problems, "%s%s", problems[0] == '\0' ? ": " : ", or ", s->problem);
            }
        }
    }
    out[0] = '\0';
    return count == 0 ? out
                      : text_format(out, "%s node%s %s%s", prefixes[state], text_plural(count),
                                    nodes, problems);
}

char *timeline_describe_start(const struct model *m, int64_t from_ms, char out[TEXT_MAX])
{
    enum { FIRST_START_MS = 600000 }; /* The nodes of a new cluster do not start at once. */
    const struct timeline *t = timeline_of(m);
    char nodes[TEXT_MAX] = "";
    int count = 0;
    int64_t latest_ms = 0;
    int64_t wanted_ms =
        from_ms == 0 && t->event_count > 0 ? t->events[0].at_ms + FIRST_START_MS : from_ms;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (s->complete_from_ms > wanted_ms) {
            list_node(nodes, &count, TEXT_NUMBER(s->node));
            latest_ms = MAX(latest_ms, s->complete_from_ms);
        }
    }
    if (t->dropped_until_ms > MAX(from_ms, latest_ms)) {
        return text_format(out, "there are too many events; some before %s are omitted",
                           time_format_local(t->dropped_until_ms, TEXT_BUFFER));
    }
    out[0] = '\0';
    return count == 0
               ? out
               : text_format(out, "the history of node%s %s is complete only since %s",
                             text_plural(count), nodes, time_format_local(latest_ms, TEXT_BUFFER));
}

char *timeline_describe_clocks(const struct model *m, char out[TEXT_MAX])
{
    char nodes[TEXT_MAX] = "";
    int count = 0;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (s->clock_offset_ms != 0) {
            list_node(nodes, &count,
                      TEXT_FORMAT("node %d is %s %s", (int)s->node,
                                  TEXT_AGE(llabs(s->clock_offset_ms) + 500),
                                  s->clock_offset_ms > 0 ? "ahead" : "behind"));
        }
    }
    out[0] = '\0';
    return count == 0 ? out : text_format(out, "times follow this machine's clock; %s", nodes);
}

/* Returns the time from which the console has all the events of the selected user that a node
 * records. The node's dropped events of other kinds, such as elections, do not matter. */
static int64_t reach_ms(const struct model *m, const struct history_source *s)
{
    int64_t node_ms = MAX(s->logins_from_ms, s->topic_uses_from_ms);
    return MAX(node_ms, timeline_of(m)->dropped_until_ms);
}

static bool has_reach(const struct history_source *s)
{
    return s->state == HISTORY_READ && s->access == HISTORY_ACCESS_READ && s->logins_from_ms > 0;
}

static bool has_access_gap(const struct model *m, const struct history_source *s,
                           enum access_gap gap, int64_t from_ms)
{
    bool is_read = s->access == HISTORY_ACCESS_READ;
    switch (gap) {
    case ACCESS_GAP_DENIED:
        return s->access == HISTORY_ACCESS_DENIED;
    case ACCESS_GAP_NO_LOGINS:
        return is_read && s->logins_from_ms < 0;
    case ACCESS_GAP_NO_TOPIC_USES:
        return is_read && s->topic_uses_from_ms < 0;
    default:
        return has_reach(s) && from_ms != 0 && reach_ms(m, s) > from_ms;
    }
}

char *timeline_describe_access_gap(const struct model *m, enum access_gap gap, int64_t from_ms,
                                   char out[TEXT_MAX])
{
    static const char *const phrases[ACCESS_GAPS][2] = {
        [ACCESS_GAP_DENIED] = {"a user's events are refused by",
                               "they need DescribeConfigs on the cluster"},
        [ACCESS_GAP_NO_LOGINS] = {"logins and denials are not recorded on",
                                  "set kafka.authorizer.logger=info"},
        [ACCESS_GAP_NO_TOPIC_USES] = {"reads and writes are not recorded on",
                                      "set kafka.authorizer.logger=debug"},
        [ACCESS_GAP_TOO_SHORT] = {"may be missing from", "search the logs"}};
    char nodes[TEXT_MAX] = "";
    int count = 0;
    int64_t latest_ms = 0;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (has_access_gap(m, s, gap, from_ms)) {
            list_node(nodes, &count, TEXT_NUMBER(s->node));
            latest_ms = MAX(latest_ms, reach_ms(m, s));
        }
    }
    out[0] = '\0';
    if (count > 0 && gap == ACCESS_GAP_TOO_SHORT) {
        text_format(out, "events before %s ", time_format_local(latest_ms, TEXT_BUFFER));
    }
    if (count > 0) {
        text_add(out, "%s node%s %s: %s", phrases[gap][0], text_plural(count), nodes,
                 phrases[gap][1]);
    }
    return out;
}

char *timeline_describe_reach(const struct model *m, char out[TEXT_MAX])
{
    char nodes[TEXT_MAX] = "";
    int count = 0;
    int64_t latest_ms = 0;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (has_reach(s)) {
            list_node(nodes, &count, TEXT_NUMBER(s->node));
            latest_ms = MAX(latest_ms, reach_ms(m, s));
        }
    }
    out[0] = '\0';
    return count == 0
               ? out
               : text_format(out, "the history of node%s %s reaches back to %s", text_plural(count),
                             nodes, time_format_local(latest_ms, TEXT_BUFFER));
}
