#include "tests/unit/coordinator/request_helpers.h"

#include "common/base/mem.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/statistics.h"
#include "common/wire/messages/sync_group.h"

static const int32_t local_only[] = {LOCAL_BROKER};

static struct group_timing default_timing(UNUSED void *ctx, UNUSED enum heartbeat_protocol protocol,
                                          UNUSED const char *group_id)
{
    return (struct group_timing){
        .session_timeout_ms = 45000, .heartbeat_interval_ms = 5000, .assignment_interval_ms = 1000};
}

static struct groups_config groups_config_default(void)
{
    return (struct groups_config){.min_session_timeout_ms = 6000,
                                  .max_session_timeout_ms = 1800000,
                                  .initial_rebalance_delay_ms = 3000,
                                  .max_size = INT32_MAX,
                                  .offset_metadata_max_bytes = 4096,
                                  .offsets_retention_ms = INT64_C(10080) * 60000,
                                  .offsets_check_interval_ms = 600000,
                                  .commit_timeout_ms = 5000,
                                  .load_buffer_bytes = 5242880,
                                  .linger_ms = -1,
                                  .inline_cost_max = 5000,
                                  .consumer = {.enabled = true,
                                               .allows_upgrade = true,
                                               .allows_downgrade = true,
                                               .max_size = INT32_MAX,
                                               .regex_refresh_interval_ms = 600000,
                                               .assignors = {"uniform", "range"}},
                                  .share = {.max_size = 200, .change_timeout_ms = 30000},
                                  .timing_of = default_timing};
}

struct memory_account *client_account;

struct groups_config quick_config(void)
{
    struct groups_config config = groups_config_default();
    config.initial_rebalance_delay_ms = 0;
    return config;
}

struct fixture *group_fixture_new(uint64_t seed, const struct groups_config *config)
{
    struct fixture *f = fixture_new(seed);
    struct groups_config quick = quick_config();
    f->groups = groups_new(f->env, config != NULL ? config : &quick);
    fixture_topic(f, "__consumer_offsets", 1, local_only, 1);
    fixture_topic(f, "t", 1, local_only, 1);
    fixture_topic(f, "u", 1, local_only, 1);
    return f;
}

struct uuid topic_id_of(struct fixture *f, const char *name)
{
    return image_topic_by_name(f->image, name)->id;
}

void begin_reloading_coordinator(struct fixture *f)
{
    struct record_list list = {0};
    struct uuid id = topic_id_of(f, "__consumer_offsets");
    put_leader(&list, id, 0, 2);
    fixture_apply(f, &list);
    fixture_run(f, 10);
    put_leader(&list, id, 0, 1);
    fixture_apply(f, &list);
}

void reload_coordinator(struct fixture *f)
{
    begin_reloading_coordinator(f);
    fixture_run(f, 100);
}

static void on_done(struct coordinator_call *call)
{
    struct test_call *a = call->ctx;
    assert_false(a->done);
    a->done = true;
    /* Every response must be encodable at the request's version. */
    struct wire_out out = {0};
    assert_int_equal(
        wire_encode(wire_api_of(call->api_key)->response, call->api_version, call->response, &out),
        ERR_NONE);
    wire_out_free(&out);
}

static bool allow_topic(struct coordinator_call *call, struct wire_str topic)
{
    (void)call;
    (void)topic;
    return true;
}

struct test_call *call_new(struct fixture *f, int16_t key, int16_t version)
{
    struct test_call *a = mem_zalloc(sizeof *a);
    const struct wire_api *api = wire_api_of(key);
    void *request = arena_alloc(&a->arena, wire_message_size(api->request));
    wire_defaults(api->request, request);
    a->fixture = f;
    a->call = (struct coordinator_call){
        .api_key = key,
        .api_version = version,
        .request = request,
        .response = arena_alloc(&a->arena, wire_message_size(api->response)),
        .arena = &a->arena,
        .client_id = wire_str("client"),
        .client_host = "10.0.0.9",
        .account = client_account,
        .principal = "User:alice",
        .may_describe_topic = allow_topic,
        .done = on_done,
        .ctx = a,
    };
    wire_defaults(api->response, a->call.response);
    return a;
}

void *request_of(struct test_call *a)
{
    return (void *)(uintptr_t)a->call.request;
}

void call_submit(struct test_call *a)
{
    groups_submit(a->fixture->groups, &a->call);
}

void call_wait(struct test_call *a)
{
    fixture_wait(a->fixture, &a->done);
}

void call_free(struct test_call *a)
{
    if (!a->done) {
        coordinator_call_cancel(&a->call);
    }
    arena_free(&a->arena);
    mem_free(a);
}

static struct wire_str copied(struct test_call *a, const char *text)
{
    return text != NULL ? wire_str(arena_strdup(&a->arena, text)) : WIRE_STR_NULL;
}

static struct wire_bytes subscription(struct test_call *a, const char *topic)
{
    struct wire_out out = {0};
    wire_put_i16(&out, 0); /* The subscription's schema version. */
    wire_put_i32(&out, 1);
    wire_put_i16(&out, (int16_t)strlen(topic));
    wire_put_raw(&out, topic, strlen(topic));
    wire_put_i32(&out, -1); /* The subscription's user data is null. */
    struct wire_bytes bytes = {arena_dup(&a->arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
    wire_out_free(&out);
    return bytes;
}

struct test_call *join(struct fixture *f, struct member_spec spec)
{
    struct test_call *a = call_new(f, WIRE_JOIN_GROUP, spec.version != 0 ? spec.version : 9);
    struct join_group_request *r = request_of(a);
    const char *metadata = spec.metadata != NULL ? spec.metadata : "meta";
    r->group_id = copied(a, spec.group);
    r->session_timeout_ms = spec.session_ms != 0 ? spec.session_ms : 10000;
    r->rebalance_timeout_ms = spec.rebalance_ms != 0 ? spec.rebalance_ms : 20000;
    r->member_id = copied(a, spec.member != NULL ? spec.member : "");
    r->group_instance_id = copied(a, spec.instance);
    r->protocol_type = wire_str("consumer");
    r->protocols.count = 1;
    r->protocols.items = arena_array(&a->arena, 1, sizeof *r->protocols.items);
    r->protocols.items[0].name = wire_str(spec.protocol != NULL ? spec.protocol : "range");
    r->protocols.items[0].metadata =
        spec.topic != NULL
            ? subscription(a, spec.topic)
            : (struct wire_bytes){(const uint8_t *)metadata, (int32_t)strlen(metadata)};
    if (spec.client_id != NULL) {
        a->call.client_id = wire_str(spec.client_id);
    }
    call_submit(a);
    return a;
}

struct join_group_response *await_join(struct test_call *a)
{
    call_wait(a);
    return a->call.response;
}

struct test_call *join_fully(struct fixture *f, struct member_spec spec)
{
    struct test_call *first = join(f, spec);
    struct join_group_response *response = await_join(first);
    assert_int_equal(response->error_code, KAFKA_MEMBER_ID_REQUIRED);
    spec.member = wire_str_dup(&first->arena, response->member_id);
    struct test_call *second = join(f, spec);
    call_free(first);
    return second;
}

struct test_call *sync_group(struct fixture *f, const char *group, const char *member,
                             int32_t generation, const char *plan)
{
    /* Use SyncGroup v4, because v5 would also require the protocol type and name. */
    struct test_call *a = call_new(f, WIRE_SYNC_GROUP, 4);
    struct sync_group_request *r = request_of(a);
    r->group_id = copied(a, group);
    r->member_id = copied(a, member);
    r->generation_id = generation;
    r->assignments.items = arena_array(&a->arena, 8, sizeof *r->assignments.items);
    char *rest = arena_strdup(&a->arena, plan != NULL ? plan : "");
    for (char *part = strtok_r(rest, " ", &rest); part != NULL; part = strtok_r(NULL, " ", &rest)) {
        char *value = strchr(part, '=');
        *value++ = '\0';
        int32_t n = r->assignments.count++;
        r->assignments.items[n].member_id = wire_str(part);
        r->assignments.items[n].assignment =
            (struct wire_bytes){(const uint8_t *)value, (int32_t)strlen(value)};
    }
    call_submit(a);
    return a;
}

int16_t heartbeat(struct fixture *f, const char *group, const char *member, int32_t generation)
{
    struct test_call *a = call_new(f, WIRE_HEARTBEAT, 4);
    struct heartbeat_request *r = request_of(a);
    r->group_id = copied(a, group);
    r->member_id = copied(a, member);
    r->generation_id = generation;
    call_submit(a);
    assert_true(a->done);
    int16_t error = ((struct heartbeat_response *)a->call.response)->error_code;
    call_free(a);
    return error;
}

int16_t leave(struct fixture *f, const char *group, const char *member)
{
    struct test_call *a = call_new(f, WIRE_LEAVE_GROUP, 5);
    struct leave_group_request *r = request_of(a);
    r->group_id = copied(a, group);
    r->members.count = 1;
    r->members.items = arena_array(&a->arena, 1, sizeof *r->members.items);
    r->members.items[0].member_id = copied(a, member);
    r->members.items[0].group_instance_id = WIRE_STR_NULL;
    call_submit(a);
    assert_true(a->done);
    const struct leave_group_response *response = a->call.response;
    int16_t error =
        response->error_code != 0 ? response->error_code : response->members.items[0].error_code;
    call_free(a);
    return error;
}

struct test_call *commit(struct fixture *f, const char *group, const char *member,
                         int32_t generation, const char *topic, int64_t offset)
{
    struct test_call *a = call_new(f, WIRE_OFFSET_COMMIT, 9);
    struct offset_commit_request *r = request_of(a);
    r->group_id = copied(a, group);
    r->member_id = copied(a, member);
    r->generation_id_or_member_epoch = generation;
    r->topics.count = 1;
    r->topics.items = arena_array(&a->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = copied(a, topic);
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&a->arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].committed_offset = offset;
    r->topics.items[0].partitions.items[0].committed_leader_epoch = 3;
    r->topics.items[0].partitions.items[0].committed_metadata = wire_str("note");
    call_submit(a);
    return a;
}

int16_t await_commit(struct test_call *a)
{
    call_wait(a);
    const struct offset_commit_response *response = a->call.response;
    int16_t error = response->topics.items[0].partitions.items[0].error_code;
    call_free(a);
    return error;
}

int64_t fetch_offset(struct fixture *f, const char *group, const char *topic, bool stable,
                     int16_t *error)
{
    struct test_call *a = call_new(f, WIRE_OFFSET_FETCH, 9);
    struct offset_fetch_request *r = request_of(a);
    int32_t partition = 0;
    r->require_stable = stable;
    /* The fixture has no follower to ask. tests/broker/test_stable_reads.c covers that step. */
    r->confirmation = OFFSET_CONFIRMATION_SKIPPED;
    r->groups.count = 1;
    r->groups.items = arena_array(&a->arena, 1, sizeof *r->groups.items);
    r->groups.items[0].group_id = copied(a, group);
    r->groups.items[0].member_id = WIRE_STR_NULL;
    r->groups.items[0].member_epoch = -1;
    r->groups.items[0].topics.count = 1;
    r->groups.items[0].topics.items =
        arena_array(&a->arena, 1, sizeof *r->groups.items[0].topics.items);
    r->groups.items[0].topics.items[0].name = copied(a, topic);
    r->groups.items[0].topics.items[0].partition_indexes.items = &partition;
    r->groups.items[0].topics.items[0].partition_indexes.count = 1;
    call_submit(a);
    assert_true(a->done);
    const struct offset_fetch_response *response = a->call.response;
    *error = response->groups.items[0].error_code;
    int64_t offset = -1;
    if (*error == 0) {
        *error = response->groups.items[0].topics.items[0].partitions.items[0].error_code;
        offset = response->groups.items[0].topics.items[0].partitions.items[0].committed_offset;
    }
    call_free(a);
    return offset;
}

struct test_call *delete_offset(struct fixture *f, const char *group, const char *topic)
{
    struct test_call *a = call_new(f, WIRE_OFFSET_DELETE, 0);
    struct offset_delete_request *r = request_of(a);
    r->group_id = copied(a, group);
    r->topics.count = 1;
    r->topics.items = arena_array(&a->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = copied(a, topic);
    r->topics.items[0].partitions.count = 2;
    r->topics.items[0].partitions.items =
        arena_array(&a->arena, 2, sizeof *r->topics.items[0].partitions.items);
    call_submit(a);
    return a;
}

int16_t await_offset_delete(struct test_call *a)
{
    call_wait(a);
    const struct offset_delete_response *response = a->call.response;
    int16_t error = response->error_code != 0
                        ? response->error_code
                        : response->topics.items[0].partitions.items[0].error_code;
    call_free(a);
    return error;
}

struct test_call *delete_group(struct fixture *f, const char *group)
{
    struct test_call *a = call_new(f, WIRE_DELETE_GROUPS, 2);
    struct delete_groups_request *r = request_of(a);
    r->groups_names.count = 1;
    r->groups_names.items = arena_array(&a->arena, 1, sizeof *r->groups_names.items);
    r->groups_names.items[0] = copied(a, group);
    call_submit(a);
    return a;
}

int16_t await_group_delete(struct test_call *a)
{
    call_wait(a);
    int16_t error =
        ((struct delete_groups_response *)a->call.response)->results.items[0].error_code;
    call_free(a);
    return error;
}

const char *state_of(struct fixture *f, const char *group)
{
    static char state[40];
    struct test_call *a = call_new(f, WIRE_DESCRIBE_GROUPS, 5);
    struct describe_groups_request *r = request_of(a);
    struct wire_str id = wire_str(group);
    r->groups.count = 1;
    r->groups.items = &id;
    call_submit(a);
    const struct describe_groups_response *response = a->call.response;
    snprintf(state, sizeof state, "%.*s", response->groups.items[0].group_state.size,
             response->groups.items[0].group_state.data);
    call_free(a);
    return state;
}

const char *join_as_only_member(struct fixture *f, struct member_spec spec)
{
    static char id[200];
    const char *group = spec.group;
    spec.version = 3;
    struct test_call *one = join(f, spec);
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    struct test_call *sync = sync_group(f, group, id, 1, NULL);
    call_wait(sync);
    call_free(sync);
    return id;
}
