#include "console/core/snapshot/storage/set_aside_report.h"

const struct set_aside_report *set_aside_report_of(const struct model_broker *b)
{
    static const struct set_aside_report none;
    return b != NULL && b->alive && b->set_aside != NULL ? b->set_aside : &none;
}

const char *set_aside_report_gap(const struct model *m, const struct model_broker *b)
{
    const struct set_aside_report *r = set_aside_report_of(b);
    return m->is_recorded ? "has no list of items in a recording"
           : !b->alive    ? "is down"
           : m->unreachable_ms != 0 || b->unresponsive_since_ms != 0 ? "is not responding"
           : r->error != NULL                                        ? r->error
           : !r->is_listed       ? "has not listed its items yet"
           : !r->is_measured     ? "is still examining its items"
           : r->is_truncated     ? "has more items than the console lists"
           : r->offline_dirs > 0 ? "has an offline log directory"
                                 : NULL;
}
