#include "console/core/poller/responses/outage_marks.h"

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/fields.h"

static struct model_planned_outages *replace_list(struct model *draft, int32_t capacity)
{
    struct model_planned_outages *list = arena_alloc(&draft->arena, sizeof *list);
    list->items = arena_array(&draft->arena, (size_t)MAX(capacity, 0) + 1, sizeof *list->items);
    draft->planned_outages = list;
    return list;
}

void outage_marks_apply_controller(struct model *draft,
                                   const struct describe_self_healing_response *r)
{
    struct arena *arena = &draft->arena;
    int32_t count = MIN(r->planned_outages.count, MODEL_MAX_PLANNED_OUTAGES);
    struct model_planned_outages *list = replace_list(draft, count);
    list->is_kept_by_controller = true;
    FOR_EACH(from, r->planned_outages.items, count) {
        int64_t age_ms = untrusted_quantity(r->now_ms) - untrusted_quantity(from->since_ms);
        list->items[list->count++] = (struct planned_outage){
            .node = from->node_id,
            .since_ms = untrusted_quantity(clock_ms() - age_ms),
            .silent_ms = untrusted_quantity(from->silent_ms),
            .run_id = wire_str_dup(arena, from->run_id),
            .owner = wire_str_dup(arena, from->owner),
            .is_retirement = from->is_retirement,
            .keeps_evacuation = from->keeps_evacuation,
            .next_nodes = planned_outage_join_nodes(arena, from->next_node_ids.items,
                                                    from->next_node_ids.count)};
    }
}

static struct wire_str entity_name(const struct describe_client_quotas_response_entry *entry,
                                   const char *type)
{
    FOR_EACH_ITEM(part, entry->entity) {
        if (wire_str_is(part->entity_type, type) && part->entity_name.size > 0) {
            return part->entity_name;
        }
    }
    return wire_str("");
}

bool outage_marks_has_quota(const struct describe_client_quotas_response_entry *entry)
{
    return wire_str_is(entity_name(entry, "user"), PLANNED_OUTAGE_USER) &&
           entity_name(entry, "client-id").size > 0;
}

void outage_marks_clear(struct model *draft, const char *error)
{
    replace_list(draft, 0)->error = error;
}

void outage_marks_set_error(struct model *draft, const char *error, bool is_denied)
{
    struct model_planned_outages list = *planned_outages_of(draft);
    list.is_kept_by_controller = false;
    list.error = error;
    list.is_denied = is_denied;
    draft->planned_outages = arena_dup(&draft->arena, &list, sizeof list);
}

static int64_t renewed_ms_of(const struct describe_client_quotas_response_entry *entry)
{
    double ms = entry->values.count > 0 ? entry->values.items[0].value * 1000 : 0;
    return ms > 0 && ms < (double)FIELD_MAX_QUANTITY ? (int64_t)ms : 0;
}

void outage_marks_apply_quotas(struct model *draft, const struct describe_client_quotas_response *r,
                               int64_t requested_ms)
{
    LOCAL_ARENA(scratch);
    if (r->error_code != KAFKA_NONE) {
        bool is_denied = r->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        outage_marks_set_error(
            draft,
            is_denied ? "reading the marks of other restarts needs DescribeConfigs on the "
                        "cluster"
                      : "DescribeClientQuotas has failed for the marks of other restarts",
            is_denied);
        return;
    }
    int32_t count = MIN(r->entries.count, MODEL_MAX_PLANNED_OUTAGES);
    struct model_planned_outages *list = replace_list(draft, count);
    FOR_EACH(entry, r->entries.items, MAX(count, 0)) {
        struct planned_outage *mark = &list->items[list->count];
        if (outage_marks_has_quota(entry) &&
            planned_outage_decode(wire_str_dup(&scratch, entity_name(entry, "client-id")),
                                  &draft->arena, mark)) {
            mark->renewed_ms = renewed_ms_of(entry);
            mark->silent_ms = untrusted_quantity(requested_ms - mark->renewed_ms);
            list->count++;
        }
    }
}
