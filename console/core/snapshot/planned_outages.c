#include "console/core/snapshot/planned_outages.h"

#include "common/wire/messages/stored_values.h"
#include "common/wire/self_healing.h"
#include "common/wire/stored_rows.h"
#include "console/base/advice.h"
#include "console/core/snapshot/fields.h"

/* Each renewal of a quota is a metadata record and an audit line, so those are rarer. */
enum { QUOTA_SILENCE_MS = 60000 };

const struct model_planned_outages *planned_outages_of(const struct model *m)
{
    static const struct model_planned_outages none;
    return m->planned_outages != NULL ? m->planned_outages : &none;
}

const struct planned_outage *planned_outage_find(const struct model *m, int32_t node)
{
    const struct model_planned_outages *all = planned_outages_of(m);
    return ARRAY_FIND(mark, all->items, all->count, mark->node == node);
}

int64_t planned_outage_silence_ms(bool is_quota)
{
    return is_quota ? QUOTA_SILENCE_MS : HEALING_OUTAGE_SILENCE_MS;
}

bool planned_outage_is_abandoned(const struct planned_outage *mark)
{
    return mark->silent_ms >= planned_outage_silence_ms(mark->quota_name != NULL);
}

const char *planned_outage_purpose(const struct planned_outage *mark)
{
    return mark->is_retirement ? "retirement" : "restart";
}

char *planned_outage_text(const struct model *m, const struct planned_outage *mark,
                          char out[TEXT_MAX])
{
    return text_format(out, "%s %d was marked for a %s %s ago by %.100s",
                       model_find_broker(m, mark->node) != NULL ? "broker" : "node",
                       (int)mark->node, planned_outage_purpose(mark),
                       TEXT_AGE(MAX(model_now_ms(m) - mark->since_ms, 0)), mark->owner);
}

void planned_outage_advise(const struct planned_outage *mark, char out[TEXT_MAX])
{
    int id = (int)mark->node;
    if (mark->is_retirement) {
        advice_add(out, "to continue it: barnabas broker retire %d --confirm %d", id, id);
    } else {
        advice_add(out, "to continue it: barnabas cluster continue-restart %d", id);
    }
    advice_add(out, "; to end it: barnabas cluster end-outage %d", id);
}

const char *planned_outage_join_nodes(struct arena *arena, const int32_t *ids, int32_t count)
{
    LOCAL_BYTES(list);
    for (int32_t i = 0; i < MIN(count, HEALING_OUTAGE_NODES_MAX); i++) {
        bytes_printf(&list, "%s%d", i == 0 ? "" : ",", (int)ids[i]);
    }
    bytes_append(&list, "", 1);
    return arena_dup(arena, list.data, list.size);
}

int32_t *planned_outage_split_nodes(struct arena *arena, const char *list, int32_t *count)
{
    int32_t *ids = arena_array(arena, strlen(list) + 1, sizeof *ids);
    *count = 0;
    for (char *rest = arena_strdup(arena, list); rest != NULL && *rest != '\0';) {
        ids[(*count)++] = (int32_t)strtol(strsep(&rest, ","), NULL, 10);
    }
    return ids;
}

/* The name is the key and the value of the controller's row, with a space between them. `quota
 * list` and `cluster export` omit the quotas that are marks, but kafka-configs.sh shows them. */
const char *planned_outage_encode(const struct planned_outage *mark, struct arena *arena)
{
    struct stored_planned_outage value = {.since_ms = mark->since_ms,
                                          .run_id = wire_str(mark->run_id),
                                          .owner = wire_str(mark->owner),
                                          .is_retirement = mark->is_retirement,
                                          .keeps_evacuation = mark->keeps_evacuation};
    value.next_node_ids.items =
        planned_outage_split_nodes(arena, mark->next_nodes, &value.next_node_ids.count);
    return arena_printf(arena, "%s %s", stored_key_of_broker(mark->node).text,
                        stored_row_encode(STORED_PLANNED_OUTAGES, &value, arena));
}

bool planned_outage_decode(const char *quota_name, struct arena *arena, struct planned_outage *out)
{
    char *text = arena_strdup(arena, quota_name);
    const char *key = strsep(&text, " ");
    struct stored_row row = stored_row_parse(STORED_PLANNED_OUTAGES, key, text_or(text, ""));
    struct stored_planned_outage value = {
        .run_id = wire_str(""), .owner = wire_str("an unknown console"), .keeps_evacuation = true};
    (void)stored_row_read(&row, arena, &value);
    *out = (struct planned_outage){.node = row.parts.node_id,
                                   .since_ms = MIN(value.since_ms, FIELD_MAX_QUANTITY),
                                   .run_id = wire_str_dup(arena, value.run_id),
                                   .owner = wire_str_dup(arena, value.owner),
                                   .is_retirement = value.is_retirement,
                                   .keeps_evacuation = value.keeps_evacuation,
                                   .next_nodes = planned_outage_join_nodes(
                                       arena, value.next_node_ids.items, value.next_node_ids.count),
                                   .quota_name = arena_strdup(arena, quota_name)};
    return row.status != STORED_MALFORMED_KEY;
}
