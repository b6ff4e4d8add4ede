#include "console/features/mirror/polling.h"

#include "common/wire/mirror.h"
#include "common/wire/statistics.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/features/mirror/facts.h"

static struct topic_mirror read_mirror(struct model *draft, struct arena *scratch,
                                       const struct describe_statistics_response_mirror_topic *from)
{
    struct mirror_source source;
    bool has_source = mirror_source_parse(wire_str_dup(scratch, from->source), &source);
    /* A later release may add a status, which must not pass for a healthy one. */
    bool is_known = from->status >= 0 && from->status < MIRROR_STATUS_COUNT;
    return (struct topic_mirror){
        .source_cluster_id = has_source ? arena_strdup(&draft->arena, source.cluster_id) : "?",
        .source_topic_id = source.topic_id,
        .status = is_known ? (enum mirror_status)from->status : MIRROR_STATUS_STOPPED,
        .status_partitions = MAX(from->status_partitions, 0),
        .unknown_partitions = MAX(from->unknown_partitions, 0),
        .lag_records = untrusted_quantity(from->lag_records),
        .lag_ms = untrusted_quantity(from->lag_ms),
        .report_age_ms = untrusted_quantity(from->report_age_ms),
        .first_copy_records = untrusted_quantity(from->first_copy_records),
        .text = untrusted_text_or_null(&draft->arena, from->text, MIRROR_REPORT_TEXT_BYTES),
        .text_partition = MAX(from->text_partition, 0)};
}

void apply_mirror_statistics(struct model *draft,
                             const struct describe_statistics_response_mirror_section *section,
                             int64_t now_ms)
{
    LOCAL_ARENA(scratch);
    mirrors_summary(draft)->read_ms = now_ms;
    mirrors_summary(draft)->omitted_count = MAX(section->omitted_count, 0);
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        mirror_facts_of(t)->mirror = NULL;
    }
    FOR_EACH_ITEM(from, section->topics) {
        struct model_topic *t = untrusted_find_topic(draft, from->name);
        if (t != NULL && mirror_of(t) == NULL && uuid_equal(&t->id, &from->topic_id)) {
            struct topic_mirror mirror = read_mirror(draft, &scratch, from);
            mirror_facts_of(t)->mirror = arena_dup(&draft->arena, &mirror, sizeof mirror);
        }
    }
}

static int32_t choose_sections(UNUSED const struct poll *p, int32_t sections)
{
    return (sections & (STATISTICS_BROKER | STATISTICS_PARTITIONS)) != 0 ? STATISTICS_MIRRORS : 0;
}

static void read_statistics(const struct statistics_page *page,
                            const struct describe_statistics_response *r)
{
    if (r->mirrors != NULL && !r->has_more) {
        apply_mirror_statistics(page->draft, r->mirrors, page->now_ms);
    }
}

const struct feature_polling mirror_polling = {
    .choose_sections = choose_sections,
    .read_statistics = read_statistics,
};
