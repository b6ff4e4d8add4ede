#include "console/cluster/record_fetcher.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"
#include "console/model/model.h"
#include "console/cluster/admin_client.h"

enum {
    LATEST_TIMESTAMP = -1,
    EARLIEST_TIMESTAMP = -2,
    /* Fetch v13 and later identify topics by id, and this module knows only the name. */
    MAX_FETCH_VERSION = 12
};

static void finish(struct record_fetcher *p)
{
    const struct record_page *m = p->page;
    p->page = NULL;
    p->busy = false;
    arena_free(&p->arena);
    p->done(p->ctx, m);
    record_page_unref(m);
}

static void fail(struct record_fetcher *p, const char *what, const char *why)
{
    p->page->error = arena_printf(&p->page->arena, "%s: %s", what, why);
    finish(p);
}

static void send(struct record_fetcher *p, int16_t api_key, int16_t min_version,
                 int16_t max_version, const void *body,
                 void (*done)(void *ctx, const struct client_result *result))
{
    struct client_request r = client_request_of(api_key, body, RECORD_FETCHER_TIMEOUT_MS, done, p);
    r.min_version = min_version;
    r.max_version = max_version;
    admin_client_send(p->client, cluster_broker(p->leader), &r);
}

static void fetch(struct record_fetcher *p);
static void request_offset(struct record_fetcher *p, int64_t timestamp);

static void add_records(struct record_fetcher *p, const struct fetch_response_partition *from)
{
    int64_t before = p->next;
    p->page->log_end = from->high_watermark;
    if (from->log_start_offset >= 0) {
        p->page->log_start = from->log_start_offset;
    }
    p->next = record_page_add(p->page, from->records.data,
                              from->records.size > 0 ? (size_t)from->records.size : 0, p->next);
    bool more = p->next > before && p->next < from->high_watermark && !record_page_is_full(p->page);
    if (more && p->page->error == NULL && ++p->fetches < RECORD_FETCHER_MAX_FETCHES) {
        fetch(p);
    } else {
        finish(p);
    }
}

static void on_records(void *ctx, const struct client_result *result)
{
    struct record_fetcher *p = ctx;
    const struct fetch_response *r = result->response;
    if (result->error != ERR_NONE) {
        fail(p, "Fetch", result->error_message);
    } else if (r->error_code != KAFKA_NONE) {
        fail(p, "Fetch", kafka_error_name(r->error_code));
    } else if (r->responses.count != 1 || r->responses.items[0].partitions.count != 1) {
        fail(p, "Fetch", "the response does not contain the requested partition");
    } else if (r->responses.items[0].partitions.items[0].error_code == KAFKA_OFFSET_OUT_OF_RANGE &&
               !p->out_of_range) {
        p->out_of_range = true;
        request_offset(p, EARLIEST_TIMESTAMP);
    } else if (r->responses.items[0].partitions.items[0].error_code != KAFKA_NONE) {
        fail(p, "Fetch", kafka_error_name(r->responses.items[0].partitions.items[0].error_code));
    } else {
        add_records(p, &r->responses.items[0].partitions.items[0]);
    }
}

static void fetch(struct record_fetcher *p)
{
    arena_free(&p->arena);
    struct fetch_request *r = arena_alloc(&p->arena, sizeof *r);
    wire_defaults(&wire_fetch_request, r);
    r->max_bytes = RECORD_FETCHER_FETCH_BYTES;
    r->topics.items = arena_array(&p->arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].topic = wire_str(p->page->topic);
    r->topics.items[0].partitions.items =
        arena_array(&p->arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.count = 1;
    struct fetch_request_partition *part = r->topics.items[0].partitions.items;
    wire_struct_defaults(&wire_struct_fetch_request_partition, part);
    part->partition = p->page->partition;
    part->fetch_offset = p->next;
    part->partition_max_bytes = RECORD_FETCHER_FETCH_BYTES;
    send(p, WIRE_FETCH, 4, MAX_FETCH_VERSION, r, on_records);
}

/* Recovers from OFFSET_OUT_OF_RANGE. If the fetch offset is below the log start offset `start`,
 * fetches from there; otherwise reports that it is past the end of the log. */
static void clamp(struct record_fetcher *p, int64_t start)
{
    struct record_page *m = p->page;
    m->log_start = start;
    if (p->next < start) {
        p->next = start;
        fetch(p);
    } else {
        fail(p, "nothing to show", "the offset is beyond the end of the log");
    }
}

static void on_offset(void *ctx, const struct client_result *result)
{
    struct record_fetcher *p = ctx;
    const struct list_offsets_response *r = result->response;
    if (result->error != ERR_NONE) {
        fail(p, "ListOffsets", result->error_message);
        return;
    }
    if (r->topics.count != 1 || r->topics.items[0].partitions.count != 1) {
        fail(p, "ListOffsets", "the response does not contain the requested partition");
        return;
    }
    const struct list_offsets_response_partition *at = &r->topics.items[0].partitions.items[0];
    if (at->error_code != KAFKA_NONE) {
        fail(p, "ListOffsets", kafka_error_name(at->error_code));
    } else if (at->offset < 0) {
        fail(p, "nothing to show", "no record exists at or after that time");
    } else if (p->out_of_range) {
        clamp(p, at->offset);
    } else {
        int64_t back = p->page->from.kind == RECORD_PAGE_TAIL ? p->page->from.value : 0;
        p->next = at->offset > back ? at->offset - back : 0;
        fetch(p);
    }
}

static void request_offset(struct record_fetcher *p, int64_t timestamp)
{
    arena_free(&p->arena);
    struct list_offsets_request *r = arena_alloc(&p->arena, sizeof *r);
    wire_defaults(&wire_list_offsets_request, r);
    r->replica_id = -1;
    r->topics.items = arena_array(&p->arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].name = wire_str(p->page->topic);
    r->topics.items[0].partitions.items =
        arena_array(&p->arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.count = 1;
    struct list_offsets_request_partition *part = r->topics.items[0].partitions.items;
    wire_struct_defaults(&wire_struct_list_offsets_request_partition, part);
    part->partition_index = p->page->partition;
    part->timestamp = timestamp;
    send(p, WIRE_LIST_OFFSETS, 1, INT16_MAX, r, on_offset);
}

void record_fetcher_start(struct record_fetcher *p, struct admin_client *client, const char *topic,
                          int32_t partition, int32_t leader, struct record_page_start from,
                          void (*done)(void *ctx, const struct record_page *m), void *ctx)
{
    ASSERT(!p->busy);
    *p = (struct record_fetcher){.busy = true,
                                 .client = client,
                                 .page = record_page_new(topic, partition, from),
                                 .leader = leader,
                                 .done = done,
                                 .ctx = ctx};
    switch (from.kind) {
    case RECORD_PAGE_TAIL:
        request_offset(p, LATEST_TIMESTAMP);
        break;
    case RECORD_PAGE_EARLIEST:
        request_offset(p, EARLIEST_TIMESTAMP);
        break;
    case RECORD_PAGE_TIME:
        request_offset(p, from.value);
        break;
    case RECORD_PAGE_OFFSET:
        p->next = from.value;
        fetch(p);
        break;
    }
}

void record_fetcher_free(struct record_fetcher *p)
{
    record_page_unref(p->page);
    arena_free(&p->arena);
    memset(p, 0, sizeof *p);
}
