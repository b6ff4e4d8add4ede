#include "console/model/snapshot/links.h"

struct link_report *links_find_report(const struct model *m, int32_t node)
{
    int at = BISECT(i, m->link_report_count, m->link_reports[i].node < node);
    return at < m->link_report_count && m->link_reports[at].node == node ? &m->link_reports[at]
                                                                         : NULL;
}

const struct model_link *links_find_broken(const struct model *m, int32_t from, int32_t to,
                                           bool is_controller)
{
    const struct link_report *r = m->broken_links_digest != 0 ? links_find_report(m, from) : NULL;
    if (r == NULL) {
        return NULL;
    }
    return ARRAY_FIND(link, r->problems, r->problem_count,
                      link->is_broken && link->to == to && link->is_controller == is_controller);
}

const struct model_link *links_find_cut_follower(const struct model *m,
                                                 const struct model_partition *p, int32_t leader)
{
    FOR_EACH(r, p->replicas, p->replica_count) {
        const struct model_link *link = links_find_broken(m, r->broker, leader, false);
        if (link != NULL && r->in_sync) {
            return link;
        }
    }
    return NULL;
}

bool links_is_undecided(const struct model_link *link)
{
    return link->state != LINK_OK && !link->is_broken && !link->is_peer_down;
}

bool links_any_undecided(const struct model *m)
{
    FOR_EACH_LINK_PROBLEM(link, m) {
        if (links_is_undecided(link)) {
            return true;
        }
    }
    return false;
}

const char *links_state_text(const struct model_link *link)
{
    if (link->state == LINK_OK || link->is_broken) {
        return link_state_name(link->state);
    }
    return link->is_peer_down ? "peer down" : link_state_name(LINK_UNKNOWN);
}

const char *links_gap_text(const struct link_report *report)
{
    return report->state == LINKS_READ          ? NULL
           : report->state == LINKS_UNSUPPORTED ? "does not probe its links"
           : report->state == LINKS_DENIED ? "shows its links only with Describe on the cluster"
                                           : "has not reported its links to this console";
}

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
    text_format(out->remedy, "%s; see: barnabas cluster list-links",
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
                return;
            }
        }
    }
}

bool links_any_broker_unreachable(const struct model *m)
{
    FOR_EACH_LINK_PROBLEM(link, m) {
        bool is_suspect = link->message != NULL && links_is_undecided(link);
        if ((link->is_broken || is_suspect) && !link->is_controller) {
            return true;
        }
    }
    return false;
}
