#include "console/features/records/scan/scan_report.h"

void scan_report_summary(const struct scan_report *r, const struct query *q, char out[TEXT_MAX])
{
    const struct scan_counts *n = &r->counts;
    if (query_is_search(q) || n->matches != n->records) {
        text_add(out, "%s match%s in ", TEXT_COUNT(n->matches), n->matches == 1 ? "" : "es");
    }
    text_add(out, "%s record%s (%s)", TEXT_COUNT(n->records), text_plural(n->records),
             TEXT_SIZE(n->bytes));
    if (r->partitions == 1 && r->offsets_read > 0) {
        text_add(out, ", offsets %" PRId64 " to %" PRId64, r->first_offset,
                 r->first_offset + r->offsets_read - 1);
    } else if (r->partitions > 1 && r->partitions_read == r->partitions) {
        text_add(out, ", all %s partitions", TEXT_COUNT(r->partitions));
    } else if (r->partitions > 1) {
        text_add(out, ", %s of %s partitions", TEXT_COUNT(r->partitions_read),
                 TEXT_COUNT(r->partitions));
    }
}
