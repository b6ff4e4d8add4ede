/* Describes broken links between nodes. */
#include "console/core/health/condition_causes.h"

#include "console/core/snapshot/links.h"

static void add_target(const struct model_link *link, char out[TEXT_MAX])
{
    text_add(out, " cannot reach %s %d at %s (%s)", link->is_controller ? "controller" : "broker",
             (int)link->to, TEXT_SAFE(link->address), link_state_name(link->state));
}

char *links_text(const struct model_link *link, char out[TEXT_MAX])
{
    add_target(link, text_format(out, "node %d", (int)link->from));
    return out;
}

int64_t links_count_broken(const struct model *m)
{
    int64_t count = 0;
    FOR_EACH_LINK_PROBLEM(link, m) {
        count += link->is_broken;
    }
    return count;
}

void links_describe_broken(const struct model *m, struct model_cause *out)
{
    enum { MAX_NAMED = 4 };
    const struct model_link *first = NULL;
    char ids[TEXT_MAX] = "";
    int count = 0;
    FOR_EACH_LINK_PROBLEM(link, m) {
        first = first == NULL && link->is_broken ? link : first;
        if (link->is_broken && link->to == first->to && link->state == first->state &&
            link->is_controller == first->is_controller && ++count <= MAX_NAMED) {
            text_add(ids, "%s%d", count == 1 ? "" : ", ", (int)link->from);
            cause_add_link(out, link);
        }
    }
    ASSERT(first != NULL);
    if (count > MAX_NAMED) {
        text_add(ids, " and %d more", count - MAX_NAMED);
    }
    add_target(first, text_format(out->what, "node%s %s", text_plural(count), ids));
    text_add(out->symptoms, "%s", text_or(first->message, ""));
    int64_t others = links_count_broken(m) - count;
    if (others > 0) {
        text_add(out->symptoms, ", %s more link%s down", TEXT_COUNT(others), text_plural(others));
    }
    text_format(out->remedy, "%s; see: barnabas cluster describe --links",
                link_state_remedy(first->state));
}

void links_explain_lag(const struct model *m, int32_t broker, struct model_cause *cause)
{
    FOR_EACH(t, m->topics, m->broken_links_digest != 0 ? m->topic_count : 0) {
        FOR_EACH(p, t->partitions, model_active_count(t)) {
            const struct model_link *link = links_find_broken(m, broker, p->leader, false);
            if (link != NULL && ARRAY_ANY(r, p->replicas, p->replica_count, r->broker == broker)) {
                text_add(cause->symptoms, "%sbecause %s", cause->symptoms[0] != '\0' ? ", " : "",
                         links_text(link, TEXT_BUFFER));
                text_format(cause->remedy, "%s", link_state_remedy(link->state));
                cause_add_link(cause, link);
                return;
            }
        }
    }
}
