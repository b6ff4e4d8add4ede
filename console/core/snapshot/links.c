#include "console/core/snapshot/links.h"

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
        return link->is_slow ? "slow" : link_state_name(link->state);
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
