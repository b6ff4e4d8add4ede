/* An operation on parts of ranges first collects its changes, as new ranges, and then lays them
 * over the old ones in a single pass. It can therefore fail without having changed anything. An
 * operation on whole ranges changes them in place. Both keep the tallies up to date. */
#include "broker/share/in_flight.h"

#include "common/wire/kafka_error.h"

/* A batch is acquired whole even beyond the limit on record locks, but only by this many offsets.
 * One compressed batch could otherwise turn into millions of ranges. */
enum { EXCESS_LOCKS_MAX = 1 << 16 };
/* An array of ranges with at most this capacity is not worth shrinking. */
enum { SMALL_CAPACITY = 4 };

static int64_t size_of(const struct in_flight_range *range)
{
    return range->end_offset - range->first_offset;
}

static bool is_complete(const struct in_flight_range *range)
{
    return range->state == SHARE_ACKNOWLEDGED || range->state == SHARE_ARCHIVED;
}

static bool is_stored_as(const struct in_flight_range *range, enum share_delivery_state state)
{
    return range->state == state && range->write == IN_FLIGHT_STORED;
}

/* Nothing distinguishes the records whose completion is stored, so they form long ranges. */
static struct in_flight_range finished_range(int64_t first_offset, int64_t end_offset)
{
    return (struct in_flight_range){first_offset, end_offset, .state = SHARE_ARCHIVED};
}

static bool continues(const struct in_flight_range *a, const struct in_flight_range *b)
{
    return a->end_offset == b->first_offset && a->state == b->state && a->write == b->write &&
           a->owner == b->owner && a->lock_until_ms == b->lock_until_ms &&
           a->unit_offset == b->unit_offset && a->delivery_count == b->delivery_count &&
           a->ended_by == b->ended_by && a->is_renewed == b->is_renewed;
}

static void append(struct in_flight_ranges *list, struct in_flight_range range)
{
    struct in_flight_range *last = list->count > 0 ? &list->items[list->count - 1] : NULL;
    ASSERT(range.first_offset < range.end_offset);
    ASSERT(last == NULL || last->end_offset <= range.first_offset);
    if (last != NULL && continues(last, &range)) {
        last->end_offset = range.end_offset;
    } else {
        *MEM_PUSH(list->items, list->count, list->capacity) = range;
    }
}

/* Returns a set with the bit 1 << kind for each enum in_flight_kind of the range's offsets. */
static unsigned kinds_of(const struct in_flight_range *range)
{
    bool is_open = range->state == SHARE_ACQUIRED || range->state == SHARE_AVAILABLE;
    return (unsigned)(is_stored_as(range, SHARE_AVAILABLE) << IN_FLIGHT_KIND_AVAILABLE |
                      (range->state == SHARE_ACQUIRED) << IN_FLIGHT_KIND_ACQUIRED |
                      (is_open && range->delivery_count > 0) << IN_FLIGHT_KIND_DELIVERED |
                      is_complete(range) << IN_FLIGHT_KIND_COMPLETE |
                      is_stored_as(range, SHARE_ARCHIVING) << IN_FLIGHT_KIND_ARCHIVING |
                      (range->write == IN_FLIGHT_QUEUED) << IN_FLIGHT_KIND_QUEUED |
                      (range->write == IN_FLIGHT_SENT) << IN_FLIGHT_KIND_SENT);
}

static bool has_any(const struct in_flight *records, enum in_flight_kind kind)
{
    return records->tallies[kind].count > 0;
}

static void add_to_tallies(struct in_flight *records, const struct in_flight_range *range)
{
    if (range->state == SHARE_ACQUIRED && (!has_any(records, IN_FLIGHT_KIND_ACQUIRED) ||
                                           range->lock_until_ms < records->lock_check_ms)) {
        records->lock_check_ms = range->lock_until_ms;
    }
    for (unsigned kinds = kinds_of(range); kinds != 0; kinds &= kinds - 1) {
        struct in_flight_tally *tally = &records->tallies[__builtin_ctz(kinds)];
        if (tally->count == 0 || range->first_offset < tally->search_offset) {
            tally->search_offset = range->first_offset;
        }
        tally->count += size_of(range);
    }
}

static void remove_from_tallies(struct in_flight *records, const struct in_flight_range *range)
{
    for (unsigned kinds = kinds_of(range); kinds != 0; kinds &= kinds - 1) {
        struct in_flight_tally *tally = &records->tallies[__builtin_ctz(kinds)];
        tally->count -= size_of(range);
        ASSERT(tally->count >= 0);
    }
}

/* Returns the index of the range that holds `offset`, or the number of ranges if it lies beyond. */
static size_t index_of(const struct in_flight *records, int64_t offset)
{
    return BISECT(i, records->ranges.count, records->ranges.items[i].end_offset <= offset);
}

/* Returns the first range of a kind that has offsets. The next search begins there. */
static struct in_flight_range *find_first(struct in_flight *records, enum in_flight_kind kind)
{
    struct in_flight_tally *tally = &records->tallies[kind];
    ASSERT(tally->count > 0);
    for (size_t i = index_of(records, tally->search_offset);; i++) {
        ASSERT(i < records->ranges.count);
        struct in_flight_range *range = &records->ranges.items[i];
        if (kinds_of(range) & 1U << kind) {
            tally->search_offset = range->first_offset;
            return range;
        }
    }
}

/* Returns the part of [offset, end_offset) that lies in the same range as `offset`. Offsets beyond
 * the last range are available. */
static struct in_flight_range piece_at(const struct in_flight *records, int64_t offset,
                                       int64_t end_offset)
{
    ASSERT(offset >= records->start_offset && offset < end_offset);
    if (offset >= records->end_offset) {
        return (struct in_flight_range){offset, end_offset, .unit_offset = -1};
    }
    struct in_flight_range piece = records->ranges.items[index_of(records, offset)];
    piece.first_offset = offset;
    piece.end_offset = MIN(piece.end_offset, end_offset);
    return piece;
}

/* Turns the items [begin, end) into `count` items, whose first ones keep their values, and moves
 * the later items accordingly. The client is charged for the capacity, so that shrinks too. */
static void resize_span(struct in_flight_ranges *list, size_t begin, size_t end, size_t count)
{
    ASSERT(begin <= end && end <= list->count);
    size_t later = list->count - end;
    list->count = begin + count + later;
    while (list->capacity < list->count) {
        list->items = mem_grow(list->items, list->capacity, &list->capacity, sizeof *list->items);
    }
    if (later > 0 && begin + count != end) {
        memmove(list->items + begin + count, list->items + end, later * sizeof *list->items);
    }
    if (list->capacity > SMALL_CAPACITY && list->count < list->capacity / 4) {
        list->capacity = MAX(2 * list->count, (size_t)SMALL_CAPACITY);
        list->items = mem_realloc(list->items, list->capacity * sizeof *list->items);
    }
}

/* Call this after a change of the ranges [begin, end). Merges them with each other and with their
 * neighbours, and advances the start offset past those whose completion is stored. */
static void merge(struct in_flight *records, size_t begin, size_t end)
{
    struct in_flight_range *items = records->ranges.items;
    size_t kept = begin;
    end = MIN(end + 1, records->ranges.count);
    for (size_t i = begin; i < end; i++) {
        struct in_flight_range *range = &items[i];
        bool is_finished = is_complete(range) && range->write == IN_FLIGHT_STORED;
        if (is_finished) {
            *range = finished_range(range->first_offset, range->end_offset);
        }
        if (is_finished && kept == 0) {
            remove_from_tallies(records, range);
            records->start_offset = range->end_offset;
        } else if (kept > 0 && continues(&items[kept - 1], range)) {
            items[kept - 1].end_offset = range->end_offset;
        } else {
            items[kept++] = *range;
        }
    }
    resize_span(&records->ranges, begin, end, kept - begin);
}

static void append_unchanged(struct in_flight_ranges *list, const struct in_flight *records,
                             int64_t offset, int64_t end_offset)
{
    for (; offset < end_offset; offset = list->items[list->count - 1].end_offset) {
        ASSERT(offset < records->end_offset);
        append(list, piece_at(records, offset, end_offset));
    }
}

/* Replaces the offsets in `changes`, which may extend the ranges, and frees that list. */
static void apply(struct in_flight *records, struct in_flight_ranges *changes)
{
    if (changes->count == 0) {
        return;
    }
    struct in_flight_ranges *ranges = &records->ranges;
    int64_t last_offset = changes->items[changes->count - 1].end_offset - 1;
    size_t begin = index_of(records, changes->items[0].first_offset);
    size_t end = MIN(index_of(records, last_offset) + 1, ranges->count);
    int64_t offset = begin < end ? ranges->items[begin].first_offset : records->end_offset;
    struct in_flight_ranges span = {0};
    FOR_EACH_ITEM(change, *changes) {
        append_unchanged(&span, records, offset, change->first_offset);
        append(&span, *change);
        offset = change->end_offset;
    }
    if (begin < end) {
        append_unchanged(&span, records, offset, ranges->items[end - 1].end_offset);
    }
    for (size_t i = begin; i < end; i++) {
        remove_from_tallies(records, &ranges->items[i]);
    }
    resize_span(ranges, begin, end, span.count);
    for (size_t i = 0; i < span.count; i++) {
        ranges->items[begin + i] = span.items[i];
        add_to_tallies(records, &span.items[i]);
    }
    records->end_offset = MAX(records->end_offset, offset);
    merge(records, begin, begin + span.count);
    mem_free(span.items);
    mem_free(changes->items);
}

static struct in_flight_range new_unit(int64_t first_offset, int64_t end_offset)
{
    return (struct in_flight_range){first_offset, end_offset, .unit_offset = first_offset,
                                    .unit_size =
                                        (int32_t)MIN(end_offset - first_offset, INT32_MAX)};
}

void in_flight_load(struct in_flight *records, int64_t start_offset,
                    const struct share_state_batch *batches, int32_t batch_count,
                    int32_t delivery_count_limit)
{
    struct in_flight_ranges changes = {0};
    int64_t offset = start_offset;
    ASSERT(start_offset >= 0 && records->ranges.items == NULL);
    *records = (struct in_flight){.start_offset = start_offset, .end_offset = start_offset};
    FOR_EACH(batch, batches, batch_count) {
        if (batch->first_offset < offset || batch->last_offset < batch->first_offset ||
            batch->last_offset == INT64_MAX || batch->delivery_count < 0) {
            continue;
        }
        if (offset < batch->first_offset) { /* Acquisitions are not stored. */
            append(&changes, new_unit(offset, batch->first_offset));
        }
        offset = batch->last_offset + 1;
        struct in_flight_range range = new_unit(batch->first_offset, offset);
        range.delivery_count = batch->delivery_count;
        if (batch->delivery_state >= SHARE_ACKNOWLEDGED &&
            batch->delivery_state <= SHARE_ARCHIVED) {
            range.state = (uint8_t)batch->delivery_state;
            /* The cause is not stored either. Kafka guesses it in the same way. */
            range.ended_by =
                range.delivery_count < delivery_count_limit ? SHARE_ACK_REJECT : SHARE_ACK_RELEASE;
        }
        append(&changes, range);
    }
    apply(records, &changes);
}

void in_flight_free(struct in_flight *records)
{
    mem_free(records->ranges.items);
    *records = (struct in_flight){0};
}

int64_t in_flight_next_offset(struct in_flight *records, int32_t max_record_locks)
{
    if (has_any(records, IN_FLIGHT_KIND_AVAILABLE)) {
        return find_first(records, IN_FLIGHT_KIND_AVAILABLE)->first_offset;
    }
    bool has_room = records->end_offset - records->start_offset < max_record_locks;
    return has_room ? records->end_offset : -1;
}

struct in_flight_summary in_flight_summarize(struct in_flight *records)
{
    const struct in_flight_tally *tallies = records->tallies;
    struct in_flight_summary summary = {
        .lock_check_ms =
            has_any(records, IN_FLIGHT_KIND_ACQUIRED) ? records->lock_check_ms : INT64_MAX,
        .complete_count = (int32_t)MIN(tallies[IN_FLIGHT_KIND_COMPLETE].count, INT32_MAX),
        .acquired_count = tallies[IN_FLIGHT_KIND_ACQUIRED].count,
        .has_queued = has_any(records, IN_FLIGHT_KIND_QUEUED),
        .has_archiving = has_any(records, IN_FLIGHT_KIND_ARCHIVING)};
    if (has_any(records, IN_FLIGHT_KIND_DELIVERED)) {
        summary.oldest = *find_first(records, IN_FLIGHT_KIND_DELIVERED);
    }
    return summary;
}

/* The progress of in_flight_acquire(). */
struct acquisition {
    const struct in_flight *records;
    const struct in_flight_actor *actor;
    const struct in_flight_limits *limits;
    struct in_flight_ranges changes;
    int64_t offset;
    int64_t count;
    int64_t bytes;
    int64_t free_locks;
    int64_t narrowed_count;  /* If positive, the most records that this delivery may have. */
    int64_t unit_offset;     /* The unit of the last acquired record, or -1. */
    int64_t new_unit_offset; /* The unit that new offsets are added to, or -1. */
};

static void skip_to(struct acquisition *a, int64_t end_offset)
{
    while (a->offset < end_offset) {
        struct in_flight_range piece = piece_at(a->records, a->offset, end_offset);
        if (is_stored_as(&piece, SHARE_AVAILABLE)) {
            /* This need not be stored, because the next leader would find the same. */
            append(&a->changes, finished_range(piece.first_offset, piece.end_offset));
        }
        a->offset = piece.end_offset;
    }
}

/* One record that makes its consumer fail must not take its neighbours to the delivery limit. From
 * half of the limit on, each delivery of a unit therefore has half as many records as the previous
 * one, and the last delivery has one. Returns how many records of the piece this allows. */
static int64_t narrow(struct acquisition *a, const struct in_flight_range *piece)
{
    int32_t limit = a->actor->delivery_count_limit;
    int32_t halvings = piece->delivery_count + 1 - (limit > 2 ? (limit + 1) / 2 : 2);
    bool is_last = limit > 2 && piece->delivery_count >= limit - 1;
    if (a->narrowed_count > 0) {
        return is_last || piece->unit_offset != a->unit_offset ? 0 : a->narrowed_count - a->count;
    }
    if (halvings <= 0 || a->count > 0) {
        return halvings <= 0 ? INT64_MAX : 0;
    }
    int64_t count = is_last || halvings > 30 ? 1 : piece->unit_size >> halvings;
    a->narrowed_count = count > 1 ? count : 1;
    return a->narrowed_count;
}

/* Returns how many records of an available piece may be acquired. */
static int64_t allowance(struct acquisition *a, const struct in_flight_range *piece,
                         bool has_begun_batch)
{
    int64_t allowed = narrow(a, piece);
    int64_t wanted = a->limits->max_records - a->count;
    if (piece->unit_offset < 0) {
        wanted = MIN(wanted, a->free_locks);
    }
    if (a->limits->is_record_limit) {
        return MIN(allowed, wanted);
    }
    bool has_begun =
        piece->delivery_count > 0 ? piece->unit_offset == a->unit_offset : has_begun_batch;
    return wanted > 0 || has_begun ? allowed : 0;
}

static void add_to_unit(struct acquisition *a, struct in_flight_range *piece)
{
    if (a->new_unit_offset < 0 ||
        (!a->limits->is_record_limit &&
         piece->first_offset - a->new_unit_offset >= a->limits->batch_size)) {
        a->new_unit_offset = piece->first_offset;
    }
    piece->unit_offset = a->new_unit_offset;
    a->free_locks -= size_of(piece);
}

/* Returns false if the acquisition ends in or before this batch. */
static bool acquire_batch(struct acquisition *a, const struct in_flight_batch *batch)
{
    bool has_begun = false;
    while (a->offset < batch->end_offset) {
        struct in_flight_range piece = piece_at(a->records, a->offset, batch->end_offset);
        if (!is_stored_as(&piece, SHARE_AVAILABLE)) {
            a->offset = piece.end_offset;
            continue;
        }
        bool is_new = piece.unit_offset < 0;
        int64_t size = MIN(size_of(&piece), is_new ? a->free_locks + EXCESS_LOCKS_MAX : INT64_MAX);
        int64_t allowed = allowance(a, &piece, has_begun);
        int64_t count = MIN(size, allowed);
        bool fits = has_begun || a->bytes + batch->size <= a->limits->max_bytes ||
                    (a->bytes == 0 && a->limits->min_one_batch);
        if (count <= 0 || !fits) {
            return false;
        }
        a->bytes += has_begun ? 0 : batch->size;
        has_begun = true;
        a->offset = piece.end_offset = piece.first_offset + size;
        if (is_new) {
            add_to_unit(a, &piece);
        }
        struct in_flight_range acquired = piece;
        acquired.end_offset = piece.first_offset += count;
        acquired.state = SHARE_ACQUIRED;
        acquired.owner = a->actor->owner;
        acquired.lock_until_ms = a->actor->lock_until_ms;
        acquired.delivered_ms = piece.delivered_ms != 0 ? piece.delivered_ms : a->actor->now_ms;
        acquired.delivery_count = (int16_t)MIN(acquired.delivery_count + 1, INT16_MAX);
        append(&a->changes, acquired);
        a->count += count;
        a->unit_offset = acquired.unit_offset;
        if (count < size) {
            append(&a->changes, piece);
            return false;
        }
    }
    return true;
}

/* The size of a new unit is known only once the acquisition has ended. */
static void set_unit_sizes(struct acquisition *a)
{
    struct in_flight_range unit = {.unit_offset = -1};
    for (size_t i = a->changes.count; i-- > 0;) {
        struct in_flight_range *range = &a->changes.items[i];
        if (!is_complete(range) && range->unit_offset >= a->records->end_offset) {
            if (range->unit_offset != unit.unit_offset) {
                unit = new_unit(range->unit_offset, range->end_offset);
            }
            range->unit_size = unit.unit_size;
        }
    }
}

void in_flight_acquire(struct in_flight *records, const struct in_flight_actor *actor,
                       const struct in_flight_limits *limits, const struct in_flight_batch *batches,
                       size_t batch_count, int64_t offset, int64_t end_offset,
                       struct in_flight_ranges *acquired)
{
    ASSERT(offset >= records->start_offset && offset <= records->end_offset);
    struct acquisition a = {.records = records,
                            .actor = actor,
                            .limits = limits,
                            .offset = offset,
                            .free_locks = actor->max_record_locks -
                                          (records->end_offset - records->start_offset),
                            .unit_offset = -1,
                            .new_unit_offset = -1};
    bool goes_on = true;
    for (size_t i = 0; goes_on && i < batch_count; i++) {
        skip_to(&a, batches[i].is_aborted ? batches[i].end_offset : batches[i].first_offset);
        goes_on = acquire_batch(&a, &batches[i]);
    }
    if (goes_on) {
        skip_to(&a, end_offset);
    }
    set_unit_sizes(&a);
    for (size_t i = 0; i < a.changes.count; i++) {
        if (a.changes.items[i].state == SHARE_ACQUIRED) {
            append(acquired, a.changes.items[i]);
        }
    }
    apply(records, &a.changes);
}

void in_flight_skip_to(struct in_flight *records, int64_t log_start_offset)
{
    struct acquisition a = {.records = records, .offset = records->start_offset};
    skip_to(&a, log_start_offset);
    apply(records, &a.changes);
}

static void end_delivery(struct in_flight_range *range, const struct in_flight_actor *actor,
                         enum share_acknowledge_type type, struct in_flight_outcome *outcome)
{
    ASSERT(range->state == SHARE_ACQUIRED && type != SHARE_ACK_RENEW);
    if (type == SHARE_ACK_ACCEPT) {
        range->state = SHARE_ACKNOWLEDGED;
    } else if (type == SHARE_ACK_RELEASE && range->delivery_count < actor->delivery_count_limit) {
        range->state = SHARE_AVAILABLE;
    } else {
        range->state =
            actor->has_dead_letters && type != SHARE_ACK_GAP ? SHARE_ARCHIVING : SHARE_ARCHIVED;
    }
    if (type == SHARE_ACK_RELEASE && range->state != SHARE_AVAILABLE) {
        outcome->discarded_count += size_of(range);
        outcome->discarded_offset = range->end_offset - 1;
    }
    range->ended_by = (uint8_t)type;
    range->is_renewed = false;
    range->lock_until_ms = 0;
    range->write = IN_FLIGHT_QUEUED;
}

/* Returns NULL, or why the piece cannot be acknowledged. */
static const char *acknowledge_piece(struct in_flight_range *piece,
                                     const struct in_flight_actor *actor,
                                     enum share_acknowledge_type type,
                                     struct in_flight_outcome *outcome)
{
    if (piece->owner == actor->owner && piece->write != IN_FLIGHT_STORED &&
        piece->ended_by == type) {
        piece->write = IN_FLIGHT_QUEUED;
    } else if (piece->state != SHARE_ACQUIRED) {
        return "the record is not acquired: its lock has expired, or it is already acknowledged";
    } else if (piece->owner != actor->owner) {
        return "the record is acquired by another member";
    } else if (type == SHARE_ACK_RENEW && !actor->may_renew) {
        return "the group's share.renew.acknowledge.enable does not allow renewing a lock";
    } else {
        outcome->counts[type] += size_of(piece);
        if (type == SHARE_ACK_RENEW) {
            piece->lock_until_ms = actor->lock_until_ms;
            piece->is_renewed = true;
        } else {
            end_delivery(piece, actor, type, outcome);
        }
    }
    outcome->needs_write |= piece->write == IN_FLIGHT_QUEUED;
    return NULL;
}

/* Shortens the piece to the offsets that have the type of its first one, and returns that type. */
static enum share_acknowledge_type
type_of(const struct share_fetch_request_acknowledgement_batch *batch,
        struct in_flight_range *piece)
{
    const int8_t *types = batch->acknowledge_types.items;
    if (batch->acknowledge_types.count > 1) {
        int64_t same = 1;
        types += piece->first_offset - batch->first_offset;
        while (same < size_of(piece) && types[same] == types[0]) {
            same++;
        }
        piece->end_offset = piece->first_offset + same;
    }
    ASSERT(types[0] >= 0 && types[0] < SHARE_ACK_TYPES);
    return (enum share_acknowledge_type)types[0];
}

struct in_flight_outcome
in_flight_acknowledge(struct in_flight *records, const struct in_flight_actor *actor,
                      const struct share_fetch_request_acknowledgement_batch *batches,
                      int32_t batch_count)
{
    struct in_flight_outcome outcome = {0};
    struct in_flight_ranges changes = {0};
    enum kafka_error error = KAFKA_INVALID_RECORD_STATE;
    const char *message = NULL;
    int64_t offset = records->start_offset;
    ASSERT(actor->owner != 0);
    for (int32_t i = 0; message == NULL && i < batch_count; i++) {
        const struct share_fetch_request_acknowledgement_batch *batch = &batches[i];
        if (batch->last_offset >= records->end_offset) {
            error = records->ranges.count > 0 ? KAFKA_INVALID_REQUEST : error;
            message = "the acknowledged offsets go beyond the acquired records";
        } else if (batch->first_offset < offset && offset > records->start_offset) {
            message = "the request acknowledges a record twice";
        }
        offset = offset > batch->first_offset ? offset : batch->first_offset;
        while (message == NULL && offset <= batch->last_offset) {
            struct in_flight_range piece = piece_at(records, offset, batch->last_offset + 1);
            message = acknowledge_piece(&piece, actor, type_of(batch, &piece), &outcome);
            append(&changes, piece);
            offset = piece.end_offset;
        }
    }
    if (message != NULL) {
        mem_free(changes.items);
        return (struct in_flight_outcome){.error = error, .message = message};
    }
    apply(records, &changes);
    return outcome;
}

struct in_flight_outcome in_flight_release(struct in_flight *records,
                                           const struct in_flight_actor *actor, int64_t now_ms)
{
    struct in_flight_outcome outcome = {0};
    records->lock_check_ms = INT64_MAX;
    FOR_EACH_MUTABLE(range, records->ranges.items, records->ranges.count) {
        if (range->state == SHARE_ACQUIRED &&
            (range->owner == actor->owner || range->lock_until_ms <= now_ms)) {
            remove_from_tallies(records, range);
            end_delivery(range, actor, SHARE_ACK_RELEASE, &outcome);
            range->owner = 0;
            add_to_tallies(records, range);
            outcome.counts[SHARE_ACK_RELEASE] += size_of(range);
            outcome.needs_write = true;
        } else if (range->state == SHARE_ACQUIRED) {
            records->lock_check_ms = MIN(records->lock_check_ms, range->lock_until_ms);
        }
    }
    return outcome;
}

static void set_write(struct in_flight *records, struct in_flight_range *range,
                      enum in_flight_write write)
{
    remove_from_tallies(records, range);
    range->write = (uint8_t)write;
    if (write == IN_FLIGHT_STORED) {
        range->owner = 0;
        range->ended_by = range->state == SHARE_ARCHIVING ? range->ended_by : 0;
    }
    add_to_tallies(records, range);
}

struct share_state_batch *in_flight_begin_write(struct in_flight *records, int32_t *count)
{
    struct share_state_batch *batches = NULL;
    size_t used = 0;
    size_t capacity = 0;
    ASSERT(!has_any(records, IN_FLIGHT_KIND_SENT));
    *count = 0;
    if (!has_any(records, IN_FLIGHT_KIND_QUEUED)) {
        return NULL;
    }
    struct in_flight_range *range = find_first(records, IN_FLIGHT_KIND_QUEUED);
    for (; has_any(records, IN_FLIGHT_KIND_QUEUED); range++) {
        if (range->write == IN_FLIGHT_QUEUED) {
            set_write(records, range, IN_FLIGHT_SENT);
            *MEM_PUSH(batches, used, capacity) =
                (struct share_state_batch){range->first_offset, range->end_offset - 1,
                                           (int8_t)range->state, range->delivery_count};
        }
    }
    *count = (int32_t)used;
    return batches;
}

void in_flight_end_write(struct in_flight *records, bool is_stored)
{
    if (!has_any(records, IN_FLIGHT_KIND_SENT)) {
        return;
    }
    struct in_flight_range *items = records->ranges.items;
    size_t begin = (size_t)(find_first(records, IN_FLIGHT_KIND_SENT) - items);
    size_t end = begin;
    for (; has_any(records, IN_FLIGHT_KIND_SENT); end++) {
        if (items[end].write == IN_FLIGHT_SENT) {
            set_write(records, &items[end], is_stored ? IN_FLIGHT_STORED : IN_FLIGHT_QUEUED);
        }
    }
    merge(records, begin, end);
}

void in_flight_list_archiving(struct in_flight *records, size_t max, struct in_flight_ranges *out)
{
    if (!has_any(records, IN_FLIGHT_KIND_ARCHIVING)) {
        return;
    }
    const struct in_flight_range *end = records->ranges.items + records->ranges.count;
    const struct in_flight_range *range = find_first(records, IN_FLIGHT_KIND_ARCHIVING);
    for (; range < end && out->count < max; range++) {
        if (is_stored_as(range, SHARE_ARCHIVING)) {
            append(out, *range);
        }
    }
}

int64_t in_flight_archive(struct in_flight *records, const struct in_flight_ranges *listed,
                          int64_t end_offset)
{
    struct in_flight_ranges changes = {0};
    int64_t count = 0;
    for (size_t i = 0; i < listed->count && listed->items[i].first_offset < end_offset; i++) {
        struct in_flight_range range = listed->items[i];
        range.end_offset = MIN(range.end_offset, end_offset);
        range.state = SHARE_ARCHIVED;
        range.write = IN_FLIGHT_QUEUED;
        append(&changes, range);
        count += size_of(&range);
    }
    apply(records, &changes);
    return count;
}
