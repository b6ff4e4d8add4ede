#include "broker/metadata/owned_moves.h"

struct owned_move_key owned_move_key(const struct uuid *topic_id, int32_t partition)
{
    struct owned_move_key key;
    snprintf(key.text, sizeof key.text, "%s:%" PRId32, UUID_TEXT(topic_id), partition);
    return key;
}

void owned_move_put(struct record_list *records, const struct owned_move *move)
{
    ASSERT(move->target_count > 0 && move->target_count <= OWNED_MOVE_REPLICAS_MAX);
    LOCAL_BYTES(value);
    bytes_printf(&value, "trigger=%s broker=%" PRId32 " rate=%" PRId64 " started=%" PRId64,
                 move->trigger, move->broker_id, move->bytes_per_second, move->started_ms);
    for (int32_t i = 0; i < move->target_count; i++) {
        bytes_printf(&value, "%s%" PRId32, i == 0 ? " target=" : ",", move->target[i]);
    }
    bytes_append(&value, "", 1);
    stored_table_put(records, STORED_MOVES, owned_move_key(&move->topic_id, move->partition).text,
                     (const char *)value.data);
}

/* The readers advance *at, or set it to NULL if the text does not match. */
static void read_prefix(const char **at, const char *prefix)
{
    *at = *at != NULL && strncmp(*at, prefix, strlen(prefix)) == 0 ? *at + strlen(prefix) : NULL;
}

static void read_word(const char **at, const char *prefix, char *out, size_t capacity)
{
    read_prefix(at, prefix);
    if (*at != NULL) {
        size_t size = strcspn(*at, " :");
        snprintf(out, capacity, "%.*s", (int)size, *at);
        *at = size < capacity ? *at + size : NULL;
    }
}

static int64_t read_number(const char **at, const char *prefix, int64_t min, int64_t max)
{
    read_prefix(at, prefix);
    if (*at == NULL) {
        return 0;
    }
    char *end = NULL;
    errno = 0;
    int64_t number = strtoll(*at, &end, 10);
    *at = errno == 0 && end != *at && number >= min && number <= max ? end : NULL;
    return *at != NULL ? number : 0;
}

bool owned_move_parse(const struct stored_row *row, struct owned_move *out)
{
    *out = (struct owned_move){0};
    char id[UUID_TEXT_BYTES] = "";
    const char *at = row->key;
    read_word(&at, "", id, sizeof id);
    out->partition = (int32_t)read_number(&at, ":", 0, INT32_MAX);
    if (!uuid_parse(id, &out->topic_id) ||
        strcmp(row->key, owned_move_key(&out->topic_id, out->partition).text) != 0) {
        return false;
    }
    at = row->value;
    read_word(&at, "trigger=", out->trigger, sizeof out->trigger);
    out->broker_id = (int32_t)read_number(&at, " broker=", -1, INT32_MAX);
    out->bytes_per_second = read_number(&at, " rate=", 0, INT64_MAX);
    out->started_ms = read_number(&at, " started=", 0, INT64_MAX);
    do {
        const char *prefix = out->target_count == 0 ? " target=" : ",";
        out->target[out->target_count++] = (int32_t)read_number(&at, prefix, 0, INT32_MAX);
    } while (at != NULL && *at == ',' && out->target_count < OWNED_MOVE_REPLICAS_MAX);
    return at != NULL && (*at == '\0' || *at == ' ');
}

bool owned_move_find(const struct image *image, const struct uuid *topic_id, int32_t partition,
                     struct owned_move *out)
{
    struct owned_move_key key = owned_move_key(topic_id, partition);
    struct stored_row row = {key.text, stored_table_get(image, STORED_MOVES, key.text)};
    return row.value != NULL && owned_move_parse(&row, out);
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
