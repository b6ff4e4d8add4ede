/* Encoding and decoding share one traversal of the model, so their field order cannot diverge. The
 * decoder treats its input as untrusted and bounds every count by the remaining bytes. */
#include "console/model/recording/codec.h"

#include <string.h>
#include <sys/param.h>

#include "common/base/assert.h"
#include "console/model/broker_status.h"
#include "console/model/clients.h"
#include "console/model/damage.h"
#include "console/model/health_conditions.h"
#include "console/model/transactions.h"

/* The versions of a snapshot's encoding. The encoder always writes the latest. */
enum format {
    FORMAT_ORIGINAL,
    FORMAT_STATISTICS, /* Adds the values of DescribeStatistics, and shortens sample times. */
    FORMAT_COUNT
};

enum { TIME_SLOTS = 256 };

struct codec {
    enum format version;
    /* The last sample time of each broker as a leader [0] and as a follower [1]. */
    int64_t sample_ms[2][TIME_SLOTS];
    struct bytes *out; /* NULL when decoding. */
    const uint8_t *at;
    const uint8_t *end;
    struct model *m; /* The model being decoded or encoded. */
    bool failed;
};

static bool is_decoding(const struct codec *c)
{
    return c->out == NULL;
}

static void put_varint(struct codec *c, uint64_t value)
{
    enum { MAX_VARINT_BYTES = 10 };
    uint8_t *at = bytes_extend(c->out, MAX_VARINT_BYTES);
    size_t size = 0;
    do {
        at[size++] = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        value >>= 7;
    } while (value != 0);
    c->out->size -= MAX_VARINT_BYTES - size;
}

static uint64_t get_varint(struct codec *c)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && c->at < c->end; shift += 7) {
        uint8_t byte = *c->at++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            return value;
        }
    }
    c->failed = true;
    return 0;
}

static uint64_t zigzag_encode(int64_t value)
{
    return ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0);
}

static int64_t zigzag_decode(uint64_t value)
{
    return (int64_t)(value >> 1) ^ -(int64_t)(value & 1);
}

enum { SENTINELS = 3 };

/* Encodes or decodes an int64 as a varint. MODEL_UNKNOWN, MODEL_DENIED and MODEL_NONE are frequent,
 * so they are stored as 0 to 2. Any other value is stored as its zigzag encoding plus 3. */
static void visit_int64(struct codec *c, int64_t *value)
{
    if (is_decoding(c)) {
        uint64_t got = get_varint(c);
        *value = got < SENTINELS ? MODEL_UNKNOWN + (int64_t)got : zigzag_decode(got - SENTINELS);
    } else if (!model_known(*value)) {
        put_varint(c, (uint64_t)(*value - MODEL_UNKNOWN));
    } else {
        uint64_t zigzag = zigzag_encode(*value);
        put_varint(c, zigzag > UINT64_MAX - SENTINELS ? UINT64_MAX : zigzag + SENTINELS);
    }
}

static void visit_int32(struct codec *c, int32_t *value)
{
    int64_t wide = *value;
    visit_int64(c, &wide);
    c->failed = c->failed || wide < INT32_MIN || wide > INT32_MAX;
    *value = c->failed ? 0 : (int32_t)wide;
}

/* The largest timestamp or age that a recording may hold. The limit prevents overflow when they are
 * subtracted. */
#define MAX_MS (INT64_C(1) << 52)

static int64_t age_of(const struct codec *c, int64_t at_ms)
{
    int64_t age = 0;
    if (!model_known(at_ms)) {
        return at_ms;
    }
    bool sane =
        !__builtin_sub_overflow(c->m->taken_ms, at_ms, &age) && age <= MAX_MS && age >= -MAX_MS;
    /* A broker may report any timestamp, so store an out-of-range one as unknown. */
    return sane ? age : MODEL_UNKNOWN;
}

/* Encodes or decodes a timestamp as its age at the time of the poll. The special values 0
 * ("never"), MODEL_UNKNOWN, MODEL_DENIED and MODEL_NONE are preserved. */
static void visit_time_or_sentinel(struct codec *c, int64_t *at_ms)
{
    if (is_decoding(c)) {
        bool never = c->at < c->end && *c->at == 0;
        int64_t age = 0;
        if (never) {
            c->at++;
        } else {
            uint64_t got = get_varint(c) - 1;
            age = got < SENTINELS ? MODEL_UNKNOWN + (int64_t)got : zigzag_decode(got - SENTINELS);
        }
        c->failed = c->failed || (model_known(age) && (age > MAX_MS || age < -MAX_MS));
        *at_ms = never || c->failed ? 0 : !model_known(age) ? age : c->m->taken_ms - age;
    } else if (*at_ms == 0) {
        put_varint(c, 0);
    } else {
        int64_t age = age_of(c, *at_ms);
        put_varint(c, 1 + (model_known(age) ? zigzag_encode(age) + SENTINELS
                                            : (uint64_t)(age - MODEL_UNKNOWN)));
    }
}

static void visit_time(struct codec *c, int64_t *at_ms)
{
    visit_time_or_sentinel(c, at_ms);
    c->failed = c->failed || !model_known(*at_ms);
}

/* Encodes or decodes a duration, a rate or a sentinel. The bound leaves room for arithmetic. */
static void visit_quantity(struct codec *c, int64_t *value)
{
    int64_t bounded = !model_known(*value) ? *value : MAX(0, MIN(*value, MAX_MS));
    visit_int64(c, is_decoding(c) ? value : &bounded);
    c->failed =
        c->failed || (is_decoding(c) && model_known(*value) && (*value < 0 || *value > MAX_MS));
}

static void visit_bool(struct codec *c, bool *value)
{
    if (is_decoding(c)) {
        *value = get_varint(c) != 0;
    } else {
        put_varint(c, *value ? 1 : 0);
    }
}

/* Encodes or decodes a value in the range [0, limit). */
static int visit_enum(struct codec *c, int value, int limit)
{
    if (!is_decoding(c)) {
        put_varint(c, (uint64_t)value);
        return value;
    }
    uint64_t got = get_varint(c);
    c->failed = c->failed || got >= (uint64_t)limit;
    return c->failed ? 0 : (int)got;
}

/* Encodes or decodes a sample time that usually equals `parent_ms` or *previous_ms, and stores it
 * in the latter. An idle partition thus has the same bytes in every snapshot. */
static void visit_sample_time(struct codec *c, int64_t *at_ms, int64_t parent_ms,
                              int64_t *previous_ms)
{
    enum { AS_PARENT, AS_PREVIOUS, EXPLICIT, KINDS };
    int kind = *at_ms == parent_ms ? AS_PARENT : *at_ms == *previous_ms ? AS_PREVIOUS : EXPLICIT;
    kind = c->version >= FORMAT_STATISTICS ? visit_enum(c, kind, KINDS) : EXPLICIT;
    if (kind == EXPLICIT) {
        visit_time(c, at_ms);
        *previous_ms = *at_ms;
    } else if (is_decoding(c)) {
        *at_ms = kind == AS_PARENT ? parent_ms : *previous_ms;
    }
}

static int64_t *time_slot(struct codec *c, int32_t broker, bool is_follower)
{
    return &c->sample_ms[is_follower][(uint32_t)broker % TIME_SLOTS];
}

/* Encodes or decodes an array length. `item_bytes` is the minimum encoded size of an element. */
static int visit_count(struct codec *c, int count, uint64_t item_bytes)
{
    if (!is_decoding(c)) {
        put_varint(c, (uint64_t)count);
        return count;
    }
    uint64_t got = get_varint(c);
    c->failed = c->failed || got > (uint64_t)(c->end - c->at) / item_bytes;
    return c->failed ? 0 : (int)got;
}

/* Strings are prefixed with their length plus 1, so that 0 can represent NULL. */
static void visit_string(struct codec *c, const char **value)
{
    if (!is_decoding(c)) {
        size_t size = *value == NULL ? 0 : strlen(*value);
        put_varint(c, *value == NULL ? 0 : size + 1);
        bytes_append(c->out, *value == NULL ? "" : *value, size);
        return;
    }
    uint64_t size = get_varint(c);
    *value = NULL;
    if (size == 0 || c->failed) {
        return;
    }
    if (size - 1 > (uint64_t)(c->end - c->at)) {
        c->failed = true;
        return;
    }
    char *copy = arena_alloc(&c->m->arena, (size_t)size);
    memcpy(copy, c->at, (size_t)size - 1);
    copy[size - 1] = '\0';
    c->at += size - 1;
    *value = copy;
}

/* Encodes or decodes a non-nullable string. A decoded NULL becomes "". */
static void visit_name(struct codec *c, const char **value)
{
    visit_string(c, value);
    if (is_decoding(c) && *value == NULL) {
        *value = "";
    }
}

static void *visit_array(struct codec *c, void *items, int count, size_t item_bytes)
{
    if (!is_decoding(c)) {
        return items;
    }
    return count == 0 ? NULL : arena_array(&c->m->arena, (size_t)count, item_bytes);
}

static void visit_broker_status(struct codec *c, struct model_broker *b)
{
    struct broker_status copy = *broker_status_of(b);
    struct broker_status *s = is_decoding(c) ? broker_status_set(c->m, b) : &copy;
    visit_quantity(c, &s->response_us);
    visit_quantity(c, &s->waiting_ms);
    visit_time(c, &s->read_ms);
    visit_string(c, &s->version);
    visit_time(c, &s->started_ms);
    visit_string(c, &s->restart_settings);
    visit_quantity(c, &s->restart_count);
    visit_quantity(c, &s->window_ms);
    for (int i = 0; i < TRAFFIC_KINDS; i++) {
        visit_quantity(c, &s->bytes_per_s[i]);
    }
    for (int i = 0; i < LATENCY_KINDS; i++) {
        visit_quantity(c, &s->mean_us[i]);
        visit_quantity(c, &s->p99_us[i]);
    }
    for (int i = 0; i < SLOWNESS_KINDS; i++) {
        visit_bool(c, &s->slowness[i].is_reported);
        s->slowness[i].worst_ms =
            visit_enum(c, (int)MIN(s->slowness[i].worst_ms, INT32_MAX - 1), INT32_MAX);
    }
    visit_string(c, &s->full_dir);
    visit_string(c, &s->slow_dir);
    visit_string(c, &s->slow_topic);
    visit_int32(c, &s->slow_partition);
}

static void visit_broker(struct codec *c, struct model_broker *b)
{
    visit_int32(c, &b->id);
    visit_string(c, &b->host);
    visit_int32(c, &b->port);
    visit_string(c, &b->rack);
    visit_bool(c, &b->alive);
    visit_bool(c, &b->fenced);
    if (c->version >= FORMAT_STATISTICS) {
        visit_bool(c, &b->reports_statistics);
        visit_broker_status(c, b);
    }
    visit_time(c, &b->unresponsive_since_ms);
    visit_int64(c, &b->size_bytes);
    visit_int64(c, &b->total_bytes);
    visit_int64(c, &b->usable_bytes);
    visit_time(c, &b->dirs_read_ms);
    b->dir_count = visit_count(c, b->dir_count, 7);
    b->dirs = visit_array(c, b->dirs, b->dir_count, sizeof *b->dirs);
    for (int i = 0; i < b->dir_count && !c->failed; i++) {
        struct model_dir *d = &b->dirs[i];
        visit_name(c, &d->path);
        visit_string(c, &d->error);
        visit_int64(c, &d->size_bytes);
        visit_int64(c, &d->total_bytes);
        visit_int64(c, &d->usable_bytes);
        visit_int64(c, &d->replicas);
        visit_int64(c, &d->future);
    }
}

static void visit_progress(struct codec *c, struct model_replica *r)
{
    bool known = r->progress != NULL;
    visit_bool(c, &known);
    if (known) {
        struct model_replica_progress *p =
            is_decoding(c) ? model_set_replica_progress(c->m, r) : r->progress;
        visit_int64(c, &p->lag_ms);
        p->lag_trend = (enum model_trend)visit_enum(c, (int)p->lag_trend, MODEL_SHRINKING + 1);
        visit_time(c, &p->size_ms);
        visit_int64(c, &p->size_rate);
        if (c->version >= FORMAT_STATISTICS) {
            visit_time(c, &p->caught_up_ms);
        }
    }
}

static void visit_replica(struct codec *c, const struct model_partition *p, struct model_replica *r)
{
    visit_int32(c, &r->broker);
    visit_bool(c, &r->in_sync);
    visit_bool(c, &r->offline);
    visit_bool(c, &r->adding);
    r->added = (uint8_t)visit_enum(c, r->added, UINT8_MAX + 1);
    visit_bool(c, &r->removing);
    visit_bool(c, &r->eligible);
    visit_bool(c, &r->end_is_lower_bound);
    visit_int64(c, &r->end_offset);
    visit_sample_time(c, &r->sampled_ms, p->sampled_ms, time_slot(c, r->broker, true));
    if (c->version >= FORMAT_STATISTICS) {
        visit_bool(c, &r->caught_up);
    }
    visit_int64(c, &r->size_bytes);
    visit_progress(c, r);
}

static void visit_partition(struct codec *c, struct model_partition *p)
{
    visit_int32(c, &p->partition);
    visit_int32(c, &p->leader);
    visit_int64(c, &p->leader_epoch);
    visit_int64(c, &p->log_start_offset);
    visit_int64(c, &p->high_watermark);
    visit_int64(c, &p->stable_offset);
    visit_sample_time(c, &p->sampled_ms, 0, time_slot(c, p->leader, false));
    visit_int64(c, &p->rate_milli);
    if (c->version >= FORMAT_STATISTICS) {
        visit_int64(c, &p->bytes_in_per_s);
        visit_int64(c, &p->bytes_out_per_s);
    }
    p->record_bytes = visit_enum(c, p->record_bytes, INT32_MAX);
    p->replica_count = visit_count(c, p->replica_count, 11);
    p->replicas = visit_array(c, p->replicas, p->replica_count, sizeof *p->replicas);
    for (int i = 0; i < p->replica_count && !c->failed; i++) {
        visit_replica(c, p, &p->replicas[i]);
    }
}

static void visit_topic(struct codec *c, struct model_topic *t)
{
    visit_name(c, &t->name);
    for (size_t i = 0; i < sizeof t->id.bytes; i++) {
        t->id.bytes[i] = (uint8_t)visit_enum(c, t->id.bytes[i], 256);
    }
    visit_bool(c, &t->internal);
    visit_string(c, &t->error);
    visit_bool(c, &t->denied);
    visit_int64(c, &t->min_insync);
    visit_bool(c, &t->throttled);
    t->partition_count = visit_count(c, t->partition_count, 9);
    if (is_decoding(c)) {
        model_set_partitions(c->m, t, t->partition_count);
    }
    for (int i = 0; i < t->partition_count && !c->failed; i++) {
        visit_partition(c, &t->partitions[i]);
    }
}

static void visit_member(struct codec *c, struct model_member *mb)
{
    visit_name(c, &mb->member_id);
    visit_name(c, &mb->client_id);
    visit_name(c, &mb->host);
    visit_int32(c, &mb->epoch);
    visit_bool(c, &mb->reconciling);
    mb->partition_count = visit_count(c, mb->partition_count, 2);
    mb->partitions = visit_array(c, mb->partitions, mb->partition_count, sizeof *mb->partitions);
    for (int i = 0; i < mb->partition_count && !c->failed; i++) {
        visit_name(c, &mb->partitions[i].topic);
        visit_int32(c, &mb->partitions[i].partition);
    }
}

static void visit_offset(struct codec *c, struct model_offset *o, int members)
{
    if (is_decoding(c)) {
        *o = model_offset_of("", 0);
    }
    visit_name(c, &o->topic);
    visit_int32(c, &o->partition);
    visit_int64(c, &o->committed);
    visit_int64(c, &o->end_offset);
    visit_int64(c, &o->log_start_offset);
    visit_int64(c, &o->stable_offset);
    const struct model_partition *p = model_find_partition(c->m, o->topic, o->partition);
    visit_sample_time(c, &o->ends_read_ms, p == NULL ? 0 : p->sampled_ms,
                      time_slot(c, p == NULL ? MODEL_NO_BROKER : p->leader, false));
    if (c->version >= FORMAT_STATISTICS) {
        visit_int64(c, &o->commit_ms);
        visit_int32(c, &o->commit_interval_ms);
        c->failed = c->failed || (model_known(o->commit_ms) && (uint64_t)o->commit_ms > MAX_MS);
    }
    o->member = visit_enum(c, o->member + 1, members + 1) - 1;
    visit_int64(c, &o->rate_milli);
    visit_int64(c, &o->lag_ms);
    o->progress = (enum model_progress)visit_enum(c, (int)o->progress, MODEL_BEYOND_END + 1);
    visit_bool(c, &o->lag_read);
    visit_int64(c, &o->lag);
    bool has_backlog = o->backlog != NULL;
    visit_bool(c, &has_backlog);
    if (has_backlog) {
        struct model_backlog *b = is_decoding(c) ? model_set_backlog(c->m, o) : o->backlog;
        visit_int64(c, &b->next_offset);
        visit_int64(c, &b->record_ms);
        visit_int64(c, &b->producer_id);
        visit_string(c, &b->transactional_id);
        visit_bool(c, &b->hanging);
    }
}

static void visit_group(struct codec *c, struct model_group *g)
{
    visit_name(c, &g->group);
    visit_string(c, &g->state);
    visit_string(c, &g->type);
    visit_string(c, &g->protocol);
    visit_int32(c, &g->epoch);
    visit_int32(c, &g->assigned_epoch);
    visit_int32(c, &g->coordinator);
    g->members_state =
        (enum model_state)visit_enum(c, (int)g->members_state, MODEL_UNAUTHORIZED + 1);
    g->offsets_state =
        (enum model_state)visit_enum(c, (int)g->offsets_state, MODEL_UNAUTHORIZED + 1);
    visit_time(c, &g->members_read_ms);
    visit_time(c, &g->offsets_read_ms);
    visit_string(c, &g->error);
    visit_int64(c, &g->rate_milli);
    visit_int64(c, &g->lag_ms);
    visit_int64(c, &g->eta_ms);
    g->lag_trend = (enum model_trend)visit_enum(c, (int)g->lag_trend, MODEL_SHRINKING + 1);
    g->progress = (enum model_progress)visit_enum(c, (int)g->progress, MODEL_BEYOND_END + 1);
    if (c->version >= FORMAT_STATISTICS) {
        visit_quantity(c, &g->commit_interval_ms);
        visit_quantity(c, &g->waiting_ms);
        visit_bool(c, &g->may_be_stalled);
        visit_bool(c, &g->muted);
    }
    g->member_count = visit_count(c, g->member_count, 4);
    g->members = visit_array(c, g->members, g->member_count, sizeof *g->members);
    for (int i = 0; i < g->member_count && !c->failed; i++) {
        visit_member(c, &g->members[i]);
    }
    g->members_behind = visit_enum(c, g->members_behind, g->member_count + 1);
    g->offset_count = visit_count(c, g->offset_count, 14);
    g->offsets = visit_array(c, g->offsets, g->offset_count, sizeof *g->offsets);
    for (int i = 0; i < g->offset_count && !c->failed; i++) {
        visit_offset(c, &g->offsets[i], g->member_count);
    }
}

static void visit_transaction(struct codec *c, struct model_transaction *t)
{
    visit_name(c, &t->name);
    visit_int64(c, &t->producer_id);
    t->status = (enum transaction_status)visit_enum(c, (int)t->status, TRANSACTION_HANGING + 1);
    visit_string(c, &t->doubt);
    visit_int32(c, &t->coordinator);
    visit_string(c, &t->state);
    visit_int64(c, &t->producer_epoch);
    visit_int64(c, &t->timeout_ms);
    visit_int64(c, &t->started_ms);
    t->partition_count = visit_count(c, t->partition_count, 6);
    t->partitions = visit_array(c, t->partitions, t->partition_count, sizeof *t->partitions);
    for (int i = 0; i < t->partition_count && !c->failed; i++) {
        struct transaction_partition *p = &t->partitions[i];
        visit_name(c, &p->topic);
        visit_int32(c, &p->partition);
        p->status = (enum transaction_status)visit_enum(c, (int)p->status, TRANSACTION_HANGING + 1);
        visit_int64(c, &p->first_offset);
        visit_int64(c, &p->last_record_ms);
        visit_int32(c, &p->producer_epoch);
    }
}

static void visit_transactions(struct codec *c, struct model_transactions *all)
{
    all->unchecked = visit_enum(c, all->unchecked, INT32_MAX / 2);
    visit_bool(c, &all->idle_omitted);
    all->count = visit_count(c, all->count, 10);
    all->items = visit_array(c, all->items, all->count, sizeof *all->items);
    for (int i = 0; i < all->count && !c->failed; i++) {
        visit_transaction(c, &all->items[i]);
    }
}

static void visit_client_rates(struct codec *c, struct client_rates *rates)
{
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        visit_int64(c, &rates->milli[i]);
    }
}

static void visit_client(struct codec *c, struct model_client *client)
{
    visit_name(c, &client->user);
    visit_name(c, &client->host);
    visit_string(c, &client->client_id);
    visit_string(c, &client->software);
    client->kind = (enum client_kind)visit_enum(c, (int)client->kind, CLIENT_KINDS);
    visit_bool(c, &client->is_truncated);
    visit_int64(c, &client->connections);
    visit_time(c, &client->active_ms);
    visit_string(c, &client->error);
    if (client->error != NULL) {
        visit_name(c, &client->error_api);
        visit_time(c, &client->error_ms);
    }
    visit_client_rates(c, &client->rates);
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        visit_int64(c, &client->totals[i]);
    }
    client->partition_count = visit_count(c, client->partition_count, 12);
    client->partitions =
        visit_array(c, client->partitions, client->partition_count, sizeof *client->partitions);
    for (int i = 0; i < client->partition_count && !c->failed; i++) {
        struct client_partition *p = &client->partitions[i];
        visit_name(c, &p->topic);
        p->partition = visit_enum(c, p->partition, INT32_MAX);
        visit_client_rates(c, &p->rates);
        visit_bool(c, &p->has_written);
        visit_bool(c, &p->has_read);
    }
    if (is_decoding(c)) {
        clients_name(&c->m->arena, client);
    }
}

static void visit_client_list(struct codec *c, struct model_clients *all)
{
    all->brokers = visit_enum(c, all->brokers, INT32_MAX);
    visit_bool(c, &all->denied);
    visit_client_rates(c, &all->omitted);
    visit_int64(c, &all->omitted_count);
    all->count = visit_count(c, all->count, 26);
    all->items = visit_array(c, all->items, all->count, sizeof *all->items);
    for (int i = 0; i < all->count && !c->failed; i++) {
        visit_client(c, &all->items[i]);
    }
    all->flood_count = visit_count(c, all->flood_count, 7);
    all->floods = visit_array(c, all->floods, all->flood_count, sizeof *all->floods);
    for (int i = 0; i < all->flood_count && !c->failed; i++) {
        struct client_flood *f = &all->floods[i];
        visit_int32(c, &f->broker);
        visit_name(c, &f->user);
        visit_name(c, &f->host);
        visit_string(c, &f->client_id);
        f->measure = (enum client_measure)visit_enum(c, (int)f->measure, CLIENT_BYTES_OUT + 1);
        visit_int64(c, &f->rate_milli);
        f->percent = visit_enum(c, f->percent, 101);
    }
}

static void visit_clients(struct codec *c, struct model *m)
{
    bool known = m->clients != NULL;
    visit_bool(c, &known);
    if (known && is_decoding(c)) {
        m->clients = arena_alloc(&m->arena, sizeof *m->clients);
        visit_client_list(c, m->clients);
    } else if (known) {
        struct arena arena = {0};
        visit_client_list(c, clients_copy(&arena, m->clients, CLIENTS_RECORDED_MAX,
                                          CLIENT_PARTITIONS_RECORDED_MAX));
        arena_free(&arena);
    }
}

static void visit_quorum(struct codec *c, struct model_quorum *q)
{
    visit_int32(c, &q->leader);
    visit_int64(c, &q->leader_epoch);
    visit_int64(c, &q->high_watermark);
    visit_time(c, &q->unanswered_ms);
    visit_bool(c, &q->lost);
    q->node_count = visit_count(c, q->node_count, 5);
    q->nodes = visit_array(c, q->nodes, q->node_count, sizeof *q->nodes);
    for (int i = 0; i < q->node_count && !c->failed; i++) {
        struct model_voter *v = &q->nodes[i];
        visit_int32(c, &v->node);
        visit_bool(c, &v->voter);
        visit_int64(c, &v->end_offset);
        visit_time_or_sentinel(c, &v->last_fetch_ms);
        visit_time_or_sentinel(c, &v->last_caught_ms);
    }
}

/* The conditions whose start times have a fixed place in the file format. */
static const enum model_reason_id base_reasons[] = {
    MODEL_REASON_NONE,          MODEL_REASON_UNREACHABLE,  MODEL_REASON_OFFLINE,
    MODEL_REASON_UNDER_MIN_ISR, MODEL_REASON_NO_QUORUM,    MODEL_REASON_DIR_FAILED,
    MODEL_REASON_MISSING,       MODEL_REASON_FENCED,       MODEL_REASON_UNRESPONSIVE,
    MODEL_REASON_AT_MIN_ISR,    MODEL_REASON_OUT_OF_SYNC,  MODEL_REASON_VOTER_UNRESPONSIVE,
    MODEL_REASON_VOTER_BEHIND,  MODEL_REASON_CERTIFICATE,  MODEL_REASON_DIR_FULL,
    MODEL_REASON_HANGING,       MODEL_REASON_GROUP_BEHIND, MODEL_REASON_IDLE,
    MODEL_REASON_NOT_PREFERRED, MODEL_REASON_THROTTLED,    MODEL_REASON_REASSIGNING,
    MODEL_REASON_UNREAD};
static const enum model_reason_id integrity_reasons[] = {
    MODEL_REASON_CONFLICT, MODEL_REASON_UNREPAIRABLE, MODEL_REASON_REPAIRING};

/* Other conditions are identified by their label, so a new one needs no new format. */
static void visit_start_times(struct codec *c, struct model *m)
{
    int count = 0;
    for (int id = 0; id < MODEL_REASON_COUNT; id++) {
        count += m->since_ms[id] != 0;
    }
    count = visit_count(c, count, 2);
    for (int i = 0, id = 0; i < count && !c->failed; i++, id++) {
        while (!is_decoding(c) && m->since_ms[id] == 0) {
            id++;
        }
        const char *label =
            is_decoding(c) ? "" : health_condition_of((enum model_reason_id)id)->what;
        int64_t since_ms = is_decoding(c) ? 0 : m->since_ms[id];
        visit_name(c, &label);
        visit_time(c, &since_ms);
        for (int k = 0; is_decoding(c) && label[0] != '\0' && k < MODEL_REASON_COUNT; k++) {
            if (strcmp(label, health_condition_of((enum model_reason_id)k)->what) == 0) {
                m->since_ms[k] = since_ms;
            }
        }
    }
}

static void visit_trends(struct codec *c, struct model *m)
{
    visit_int64(c, &m->rate_milli);
    if (c->version >= FORMAT_STATISTICS) {
        m->sweep_ms = visit_enum(c, (int)m->sweep_ms, INT32_MAX);
    }
    m->spark_count = visit_enum(c, m->spark_count, MODEL_SPARK_POINTS + 1);
    for (int i = 0; i < m->spark_count; i++) {
        visit_int64(c, &m->spark[i]);
        visit_int64(c, &m->spark_bytes[i]);
        /* Unlike an age, an absolute time encodes identically in consecutive snapshots. */
        if (c->version >= FORMAT_STATISTICS) {
            visit_int64(c, &m->spark_ms[i]);
            c->failed = c->failed || m->spark_ms[i] < 0;
        }
    }
    visit_time(c, &m->first_ms);
    for (size_t i = 0; i < sizeof base_reasons / sizeof *base_reasons; i++) {
        visit_time(c, &m->since_ms[base_reasons[i]]);
    }
    if (c->version >= FORMAT_STATISTICS) {
        visit_start_times(c, m);
    }
    m->event_count = visit_enum(c, m->event_count, MODEL_MAX_EVENTS + 1);
    m->events = visit_array(c, m->events, m->event_count, sizeof *m->events);
    for (int i = 0; i < m->event_count && !c->failed; i++) {
        struct model_event *e = &m->events[i];
        visit_time(c, &e->at_ms);
        e->severity = (enum model_health)visit_enum(c, (int)e->severity, MODEL_HEALTH_CRITICAL + 1);
        visit_name(c, &e->object);
        visit_name(c, &e->what);
    }
}

/* Recordings are passed around, so they hold no users, ACLs or quotas. */
static void visit_security(struct codec *c, struct model_security *s)
{
    for (int i = 0; is_decoding(c) && i < MODEL_PART_COUNT; i++) {
        if ((MODEL_SECURITY_PARTS >> i & 1) != 0) {
            c->m->parts[i] = (struct model_part){.error = "recordings omit security data"};
        }
    }
    visit_bool(c, &s->restricted);
    s->certificate_count = visit_count(c, s->certificate_count, 5);
    s->certificates =
        visit_array(c, s->certificates, s->certificate_count, sizeof *s->certificates);
    for (int i = 0; i < s->certificate_count && !c->failed; i++) {
        visit_int32(c, &s->certificates[i].broker);
        visit_name(c, &s->certificates[i].subject);
        visit_time(c, &s->certificates[i].expires_ms);
        visit_bool(c, &s->certificates[i].is_issuer);
        visit_bool(c, &s->certificates[i].expiring);
    }
}

static void visit_cordons(struct codec *c, struct model *m)
{
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; k < m->brokers[i].dir_count; k++) {
            visit_bool(c, &m->brokers[i].dirs[k].cordoned);
        }
    }
}

static void visit_damaged_range(struct codec *c, struct damaged_range *r)
{
    visit_name(c, &r->topic);
    visit_int32(c, &r->partition);
    visit_int32(c, &r->broker);
    r->state = (enum damage_state)visit_enum(c, (int)r->state, DAMAGE_STATES);
    visit_int64(c, &r->first_offset);
    visit_int64(c, &r->next_offset);
    visit_int64(c, &r->segment_offset);
    visit_int64(c, &r->size_bytes);
    visit_time_or_sentinel(c, &r->found_ms);
    c->failed = c->failed || r->first_offset < 0 || r->next_offset < r->first_offset;
}

static void visit_conflicts(struct codec *c, struct log_conflicts *v)
{
    visit_int32(c, &v->count);
    if (v->count != 0) {
        visit_name(c, &v->topic);
        visit_int32(c, &v->partition);
        visit_int64(c, &v->first_offset);
        visit_int64(c, &v->next_offset);
    }
    c->failed =
        c->failed || v->count < 0 || v->first_offset < 0 || v->next_offset < v->first_offset;
}

static void visit_dir_integrity(struct codec *c, struct model_dir *d)
{
    bool known = d->integrity != NULL;
    visit_bool(c, &known);
    if (!known) {
        return;
    }
    struct dir_integrity *v = d->integrity = visit_array(c, d->integrity, 1, sizeof *v);
    visit_int64(c, &v->unlisted_count);
    visit_int64(c, &v->found_count);
    visit_int64(c, &v->repaired_count);
    visit_int64(c, &v->skipped_count);
    visit_int64(c, &v->repaired_bytes);
    visit_int64(c, &v->rebuilt_files);
    visit_bool(c, &v->scrub_enabled);
    visit_int64(c, &v->scrub_checked_bytes);
    visit_int64(c, &v->scrub_total_bytes);
    visit_time_or_sentinel(c, &v->scrub_completed_ms);
    visit_conflicts(c, &v->conflicts);
    v->range_count = visit_count(c, v->range_count, 9);
    v->ranges = visit_array(c, v->ranges, v->range_count, sizeof *v->ranges);
    for (int i = 0; i < v->range_count && !c->failed; i++) {
        visit_damaged_range(c, &v->ranges[i]);
    }
}

static void visit_integrity(struct codec *c, struct model *m)
{
    for (size_t i = 0; i < sizeof integrity_reasons / sizeof *integrity_reasons; i++) {
        visit_time(c, &m->since_ms[integrity_reasons[i]]);
    }
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; k < m->brokers[i].dir_count && !c->failed; k++) {
            visit_dir_integrity(c, &m->brokers[i].dirs[k]);
        }
    }
}

/* These sections are present only if they are needed, so that older files stay readable. */
static void visit_optional_sections(struct codec *c, struct model *m)
{
    bool has_cordons = false;
    bool has_integrity = false;
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; k < m->brokers[i].dir_count; k++) {
            has_cordons = has_cordons || m->brokers[i].dirs[k].cordoned;
            has_integrity = has_integrity || m->brokers[i].dirs[k].integrity != NULL;
        }
    }
    if (is_decoding(c) ? c->at != c->end : has_cordons || has_integrity) {
        visit_cordons(c, m);
    }
    if (is_decoding(c) ? c->at != c->end : has_integrity) {
        visit_integrity(c, m);
    }
}

/* FORMAT_ORIGINAL starts with the snapshot's time, whose first byte is never 0. */
static void visit_version(struct codec *c)
{
    if (!is_decoding(c) || (c->at < c->end && *c->at == 0)) {
        visit_enum(c, 0, 1);
        c->version = (enum format)visit_enum(c, FORMAT_COUNT - 1, FORMAT_COUNT);
    }
}

static void visit_model(struct codec *c)
{
    struct model *m = c->m;
    visit_version(c);
    visit_int64(c, &m->taken_ms);
    c->failed = c->failed || m->taken_ms < 0 || m->taken_ms > MAX_MS;
    visit_string(c, &m->cluster_id);
    /* Store the number of data categories (enum model_part_id), because files from older versions
     * have fewer. */
    int parts = visit_enum(c, MODEL_PART_COUNT, MODEL_PART_COUNT + 1);
    for (int i = 0; i < parts && !c->failed; i++) {
        struct model_part *p = &m->parts[i];
        if ((MODEL_SECURITY_PARTS >> i & 1) != 0) {
            continue;
        }
        p->state = (enum model_state)visit_enum(c, (int)p->state, MODEL_UNAUTHORIZED + 1);
        visit_time(c, &p->read_ms);
        visit_string(c, &p->error);
    }
    m->broker_count = visit_count(c, m->broker_count, 11);
    m->brokers = visit_array(c, m->brokers, m->broker_count, sizeof *m->brokers);
    for (int i = 0; i < m->broker_count && !c->failed; i++) {
        visit_broker(c, &m->brokers[i]);
    }
    m->topic_count = visit_count(c, m->topic_count, 23);
    m->topics = visit_array(c, m->topics, m->topic_count, sizeof *m->topics);
    for (int i = 0; i < m->topic_count && !c->failed; i++) {
        visit_topic(c, &m->topics[i]);
    }
    m->group_count = visit_count(c, m->group_count, 17);
    m->groups = visit_array(c, m->groups, m->group_count, sizeof *m->groups);
    for (int i = 0; i < m->group_count && !c->failed; i++) {
        visit_group(c, &m->groups[i]);
    }
    if (!c->failed) {
        visit_security(c, &m->security);
        visit_transactions(c, &m->transactions);
        if (c->version >= FORMAT_STATISTICS) {
            visit_clients(c, m);
        }
        visit_quorum(c, &m->quorum);
        visit_trends(c, m);
        visit_optional_sections(c, m);
    }
}

void recording_encode(const struct model *m, struct bytes *out)
{
    ASSERT(m->frozen);
    union {
        const struct model *shared;
        struct model *own;
        /* Cast away const, because visit_model() also serves the decoder. Encoding changes no
         * value. */
    } u = {.shared = m};
    struct codec c = {.out = out, .m = u.own};
    visit_model(&c);
    ASSERT(!c.failed);
}

enum err recording_decode(const uint8_t *data, size_t size, const struct model **out)
{
    struct codec c = {.at = data, .end = data + size, .m = model_new()};
    visit_model(&c);
    if (c.failed || c.at != c.end) {
        model_unref(c.m);
        return ERR_CORRUPT;
    }
    c.m->is_recorded = true;
    model_sort(c.m);
    model_freeze(c.m);
    *out = c.m;
    return ERR_NONE;
}
