#include "broker/metadata/owned_moves.h"

#include "common/wire/messages/stored_values.h"

void owned_move_put(struct record_list *records, const struct owned_move *move)
{
    ASSERT(move->target_count > 0 && move->target_count <= STORED_MOVE_REPLICAS_MAX);
    struct owned_move copy = *move;
    struct stored_move value = {(int8_t)move->trigger, move->broker_id, move->bytes_per_second,
                                move->started_ms, .target = {copy.target, copy.target_count}};
    stored_table_put(records, STORED_MOVES,
                     stored_key_of_partition(&move->topic_id, move->partition).text, &value);
}

bool owned_move_parse(const struct stored_row *row, struct owned_move *out)
{
    LOCAL_ARENA(arena);
    struct stored_move value;
    if (!stored_row_read(row, &arena, &value)) {
        return false;
    }
    *out = (struct owned_move){row->parts.topic_id,
                               row->parts.index,
                               (enum healing_trigger)value.trigger,
                               value.broker_id,
                               value.bytes_per_second,
                               value.started_ms,
                               .target_count = value.target.count};
    memcpy(out->target, value.target.items, (size_t)value.target.count * sizeof *out->target);
    return true;
}

bool owned_move_find(const struct image *image, const struct uuid *topic_id, int32_t partition,
                     struct owned_move *out)
{
    struct stored_key key = stored_key_of_partition(topic_id, partition);
    return owned_move_parse(stored_table_find(image, STORED_MOVES, key.text), out);
}

bool owned_move_is_running(const struct owned_move *move, const struct image_partition *partition)
{
    if (partition == NULL || partition->adding.count + partition->removing.count == 0) {
        return false;
    }
    /* During a reassignment, the target replicas precede the removing ones. */
    struct image_ids target = {partition->replicas.ids,
                               partition->replicas.count - partition->removing.count};
    return ids_equal(target, (struct image_ids){move->target, move->target_count});
}
