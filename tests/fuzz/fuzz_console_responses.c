/* Fuzzes the console's parsers of Kafka responses, through its real poller and client on a
 * simulated network. The responses are generated from their schemas, and then edited. Each snapshot
 * must survive a recording. Other inputs run a shell command, such as an action, on those
 * responses.
 *
 * The input is a series of rules of STEP_BYTES. A rule has an API, the brokers and
 * polls that it spares, flags (of which only the first rule's count), and edits (see
 * message_edits.h). */
#include "common/wire/batch.h"
#include "common/wire/delivery_events.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/statistics.h"
#include "common/wire/value_samples.h"
#include "console/core/poller/poller.h"
#include "console/core/poller/session.h"
#include "console/core/recording/codec.h"
#include "console/core/text/causes.h"
#include "tests/console/simulation/environment.h"
#include "tests/fuzz/console_commands.h"
#include "tests/fuzz/message_edits.h"
#include "tests/fuzz/step_mutator.h"

/* The responses never show the effect of a change, so a command is interrupted soon after it. */
enum { COMMAND_MAX_MS = 8000, AFTER_CHANGE_MS = 1500 };
enum { BROKERS = 2, POLLS = 3, INTERVAL_MS = 5000, APIS_MAX = 512, EDITED_PAGES_MAX = 6 };
enum {
    IS_KAFKA = 1,
    POLLS_EVERYTHING = 2,
    HAS_NO_DETAILS = 4,
    FLAG_SETS = 8,
    FIRST_COMMAND_FLAGS = 64,
    FIRST_CONTROLLER_FLAGS = 240
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const words[] = {"t0",
                                    "t1",
                                    "__consumer_offsets",
                                    "__transaction_state",
                                    "__remote_log_metadata",
                                    "classic",
                                    "consumer",
                                    "share",
                                    "streams",
                                    "Stable",
                                    "Empty",
                                    "Dead",
                                    "PreparingRebalance",
                                    "Ongoing",
                                    "PrepareCommit",
                                    "CompleteAbort",
                                    "true",
                                    "1@a:1,2@b:2",
                                    "0:1",
                                    "*",
                                    "controller.quorum.voters",
                                    "unclean.leader.election.enable",
                                    "leader.replication.throttled.replicas",
                                    "follower.fetch.last.tiered.offset.enable",
                                    "retention.ms",
                                    "total.retention.bytes",
                                    "barnabas",
                                    "\x1b[2J"};
static const struct uuid ids[] = {{{1}}, {{2}}, {{3}}, {{0}}};

/* The usual values of fields, as "NAME" or "PARENT.NAME". The index in the enclosing array selects
 * one. */
static const struct sample {
    const char *fields;
    const char *texts[4];
    int64_t numbers[2];
    int64_t growth; /* for each poll */
} samples[] = {
    {" groups.group_id group_type ", .texts = {"classic", "consumer", "share", "streams"}},
    {" deliveries.group_id ", .texts = {"share"}},
    {" reset_sections ", .numbers = {STATISTICS_DELIVERIES, STATISTICS_DELIVERIES}},
    {" configs.name synonyms.name ", .texts = {"min.insync.replicas", "remote.storage.enable",
                                               "controller.quorum.voters", "retention.ms"}},
    {" value ", .texts = {"2", "true", "1@a:1,2@b:2", "1000"}},
    {" group_state groups.state ", .texts = {"Stable"}},
    {" transaction_state ", .texts = {"Ongoing"}},
    {" protocol_type ", .texts = {"consumer"}},
    {" entity_type ", .texts = {"user", "client-id"}},
    {" broker_id node_id replica_id peer_id port leader_id replica_nodes isr_nodes replicas "
     "voter_ids ",
     .numbers = {1, 2}},
    {" controller_id endpoint_type is_in_sync is_leader has_all_offsets reports_pauses "
     "reports_client_failures has_recent slow_seconds "
     "incarnation member_count connections entry_id client_entry_id config_source ",
     .numbers = {1, 1}},
    {" partition partition_index partitions slot client_slot ", .numbers = {0, 1}},
    {" pattern_type operation permission_type default_access ", .numbers = {3, 3}},
    {" authorized_operations cluster_authorized_operations topic_authorized_operations ",
     .numbers = {INT16_MAX, INT16_MAX}},
    {" principal ", .texts = {"User:t0"}},
    {" acls.host ", .texts = {"*"}},
    {" values.key quotas.key ", .texts = {"producer_byte_rate"}},
    {" log_dir ", .texts = {"/d0", "/d1"}},
    {" mechanism is_backed_up is_owner topic_count group_count acl_count quota_count "
     "replication_factor default_access ",
     .numbers = {1, 1}},
    {" partition_count ", .numbers = {2, 2}},
    {" resource_type ", .numbers = {2, 4}},
    {" resource_name ", .texts = {"t0", "1"}},
    {" bucket_bounds_us ", .numbers = {100, 1000}},
    {" log_start_offset committed_offset start_offset last_stable_offset current_txn_start_offset "
     "producer_id ",
     .numbers = {5, 6}},
    {" now_ms wall_ms time_ms commit_time_ms last_timestamp ",
     .numbers = {WORLD_EPOCH_MS, WORLD_EPOCH_MS}, .growth = INTERVAL_MS},
    {" uptime_ms active_ms ", .numbers = {60000, 60000}, .growth = INTERVAL_MS},
};

static struct world world;
static struct session session;
static struct wire_in rules;
static int ended_polls;
static int statistics_pages; /* In this poll. */
static bool is_controller;
static int64_t interrupt_ms;

/* The APIs that the poller uses, in the order in which it first does so, and their usual responses.
 */
static struct polled_api {
    int16_t key;
    int16_t version;
    struct wire_out responses[POLLS];
} apis[APIS_MAX];
static int api_count;
static int selectable_count; /* The APIs that are used without any edits. */

/* The APIs that each command uses without any edits, in order. */
static struct command_apis {
    int16_t keys[64];
    int count;
    bool is_complete;
} command_apis[FIRST_CONTROLLER_FLAGS - FIRST_COMMAND_FLAGS], *command;

static const struct sample *find_sample(const char *parent, const struct wire_field *f)
{
    static const struct sample counter = {.numbers = {100, 100}, .growth = 100};
    static const struct sample other = {.texts = {"t0", "t1"}};
    FOR_EACH(s, samples, ARRAY_LENGTH(samples)) {
        if ((s->texts[0] != NULL) == (f->kind == WIRE_KIND_STR) &&
            (strstr(s->fields, TEXT_FORMAT(" %s ", f->name)) != NULL ||
             strstr(s->fields, TEXT_FORMAT(" %s.%s ", parent, f->name)) != NULL)) {
            return s;
        }
    }
    return f->kind == WIRE_KIND_I64 ? &counter : &other;
}

static struct wire_records make_records(struct arena *arena)
{
    static const uint8_t marker[] = {0, 0, 0, CONTROL_ABORT};
    const struct wire_bytes content = {marker, sizeof marker};
    LOCAL_BYTES(out);
    struct batch_builder b;
    batch_builder_init(&b);
    for (int i = 0; i < 3; i++) {
        b.base_offset = 5 + i;
        b.producer_id = 5;
        b.flags = i == 1 ? BATCH_TRANSACTIONAL | BATCH_CONTROL : BATCH_TRANSACTIONAL;
        batch_builder_add(&b, WORLD_EPOCH_MS, content, content, NULL, 0);
        ASSERT(batch_build(&b, &out, NULL) == ERR_NONE);
    }
    batch_builder_free(&b);
    return (struct wire_records){arena_dup(arena, out.data, out.size), (int32_t)out.size, NULL};
}

static struct wire_bytes make_samples(struct arena *arena)
{
    static const struct value_sample recent[] = {
        {57000, 58500, 5}, {41000, 41000, 3}, {20000, 35000, 2}, {1000, 1000, 0}};
    return value_samples_encode(recent, ARRAY_LENGTH(recent), arena);
}

static void fill_struct(struct wire_value v, int index, struct arena *arena);

static void fill_value(struct wire_value v, const char *parent, int index, struct arena *arena)
{
    const struct sample *s = find_sample(parent, v.field);
    switch (v.field->kind) {
    case WIRE_KIND_STRUCT:
        fill_struct(v, index, arena);
        break;
    case WIRE_KIND_STR:
        *(struct wire_str *)v.at = wire_str(s->texts[s->texts[index] != NULL ? index : 0]);
        break;
    case WIRE_KIND_UUID:
        *(struct uuid *)v.at = ids[index];
        break;
    case WIRE_KIND_BYTES:
        *(struct wire_bytes *)v.at =
            ends_with(v.field->name, "samples")
                ? make_samples(arena)
                : message_edits_embed(&(struct message_editor){.arena = arena},
                                      &wire_consumer_protocol_assignment, "t0", index, 0);
        break;
    case WIRE_KIND_RECORDS:
        *(struct wire_records *)v.at = make_records(arena);
        break;
    default:
        message_edits_set(v, s->numbers[index % 2] + s->growth * ended_polls);
        break;
    }
}

static int32_t usual_count(const char *parent, const char *array)
{
    if (str_equal(parent, "deliveries") && str_equal(array, "events")) {
        return DELIVERY_EVENTS;
    }
    const char *word = TEXT_FORMAT(" %s ", array);
    return strstr(" groups configs ", word) != NULL ? 4
           : strstr(" brokers partitions replica_nodes isr_nodes replicas current_voters followers "
                    "links offsets "
                    "bucket_bounds_us results clients members supported_features "
                    "transaction_states active_producers ",
                    word) != NULL
               ? 2
           : str_equal(array, "buckets") ? 3
                                         : strstr(" offline_replicas problems ", word) == NULL;
}

static void fill_struct(struct wire_value v, int index, struct arena *arena)
{
    const char *parent = v.field != NULL ? v.field->name : "";
    wire_struct_defaults(v.type, v.at);
    FOR_EACH(f, v.type->fields, v.type->count) {
        struct wire_value member = {(uint8_t *)v.at + f->offset, f->flags & WIRE_ARRAY, v.version,
                                    f->type, f};
        if (!wire_field_exists(f, v.version) || str_equal(f->name, "next_cursor")) {
            continue;
        }
        if (f->flags & WIRE_POINTER) {
            member.at = *(void **)member.at = arena_alloc(arena, f->type->size_bytes);
        }
        if (!member.is_array) {
            fill_value(member, parent, index, arena);
            continue;
        }
        wire_value_extend(member, usual_count(parent, f->name), arena);
        for (int32_t i = 0; i < wire_value_count(member); i++) {
            fill_value(wire_value_item(member, i), parent, i, arena);
        }
    }
}

static void list_apis(struct api_versions_response *r, struct arena *arena)
{
    r->api_keys.items = arena_array(arena, wire_api_count, sizeof *r->api_keys.items);
    r->api_keys.count = 0;
    FOR_EACH(api, wire_apis, wire_api_count) {
        r->api_keys.items[r->api_keys.count++] = (struct api_versions_response_api_key){
            api->key, api->request->min, wire_api_advertised_max(api)};
    }
}

static void encode_usual_response(int16_t key, int16_t version, struct wire_out *out)
{
    LOCAL_ARENA(arena);
    const struct wire_message *schema = wire_api_of(key)->response;
    void *response = arena_alloc(&arena, wire_message_size(schema));
    fill_struct(wire_value_of(schema, version, response), 0, &arena);
    if (key == WIRE_API_VERSIONS) {
        list_apis(response, &arena);
    }
    ASSERT(wire_encode(schema, version, response, out) == ERR_NONE);
}

/* Generating a response costs more than parsing it, so it is kept. */
static const struct bytes *get_usual_response(int16_t key, int16_t version)
{
    int at = FIND_INDEX(i, api_count, apis[i].key == key && apis[i].version == version);
    if (at < 0) {
        ASSERT(api_count < APIS_MAX);
        at = api_count++;
        apis[at] = (struct polled_api){.key = key, .version = version};
    }
    struct wire_out *kept = &apis[at].responses[ended_polls];
    if (kept->bytes.size == 0) {
        encode_usual_response(key, version, kept);
    }
    return &kept->bytes;
}

/* Of a poll's responses, the largest gets an eighth of all rules. Of a command's, the last two get
 * half, because the earlier ones are mostly those of a poll. */
static int16_t choose_key(uint8_t choice)
{
    if (command != NULL) {
        return command
            ->keys[command->count - 1 - choice % MIN(command->count, choice < 128 ? 128 : 2)];
    }
    return choice >= 224 ? WIRE_DESCRIBE_STATISTICS : apis[choice % selectable_count].key;
}

static bool rule_applies(const uint8_t *rule, int16_t key, int32_t broker)
{
    return key == choose_key(rule[0]) && rule[1] % 4 != broker &&
           rule[1] / 4 % 4 != ended_polls + 1;
}

/* Edits the assignment that is embedded in the first member of a DescribeGroups response. */
static void edit_assignment(struct message_editor *e, struct wire_value response)
{
    struct wire_value groups = wire_value_field(response, "groups");
    if (wire_value_count(groups) == 0) {
        return;
    }
    struct wire_value members = wire_value_field(wire_value_item(groups, 0), "members");
    if (wire_value_count(members) > 0) {
        *(struct wire_bytes *)wire_value_field(wire_value_item(members, 0), "member_assignment")
             .at = message_edits_embed(e, &wire_consumer_protocol_assignment, "t0", 0, 3);
    }
}

/* Nearly every int8 is an enum, to which a later release may add values. */
static void set_enums(struct wire_value v, int8_t code)
{
    if (v.is_array) {
        for (int32_t i = 0; i < wire_value_count(v); i++) {
            set_enums(wire_value_item(v, i), code);
        }
    } else if (v.type != NULL) {
        v.at = v.field != NULL && (v.field->flags & WIRE_POINTER) ? *(void **)v.at : v.at;
        FOR_EACH(f, v.type->fields, v.at != NULL ? v.type->count : 0) {
            if (wire_field_exists(f, v.version)) {
                set_enums(wire_value_field(v, f->name), code);
            }
        }
    } else if (v.field->kind == WIRE_KIND_I8) {
        *(int8_t *)v.at = code;
    }
}

static void apply_rule(const uint8_t *rule, int16_t key, struct wire_value response,
                       struct arena *arena)
{
    struct message_editor e = {wire_in_of(rule + 3, STEP_BYTES - 3),
                               arena,
                               words,
                               ARRAY_LENGTH(words),
                               ids,
                               ARRAY_LENGTH(ids)};
    int kind = rule[1] / 64;
    if (rule[1] >= 240) {
        set_enums(response, wire_get_i8(&e.in));
    } else if (kind == 3) {
        message_edits_scatter_numbers(&e, response);
    } else if (kind == 2 && key == WIRE_DESCRIBE_GROUPS) {
        edit_assignment(&e, response);
    } else {
        message_edits_apply(&e, response, 1 + kind);
    }
}

/* A controller has no Metadata API (KIP-919). */
static void respond_as_controller(int16_t key, struct wire_value response)
{
    message_edits_set(wire_value_field(response, "endpoint_type"), 2);
    if (key == WIRE_API_VERSIONS) {
        wire_value_move_item(wire_value_field(response, "api_keys"), WIRE_FETCH, WIRE_METADATA);
    }
}

static void set_path(struct wire_value v, const char *path, struct arena *arena)
{
    if (v.at == NULL) {
        return;
    }
    if (path[0] == '=' && v.is_array) {
        ((struct wire_array *)v.at)->count =
            MIN(wire_value_count(v), (int32_t)strtol(path + 1, NULL, 10));
    } else if (v.is_array) {
        for (int32_t i = 0; i < wire_value_count(v); i++) {
            set_path(wire_value_item(v, i), path, arena);
        }
    } else if (path[0] == '.') {
        struct wire_str name = {path + 1, (int32_t)strcspn(path + 1, ".=")};
        v.at = v.field != NULL && (v.field->flags & WIRE_POINTER) ? *(void **)v.at : v.at;
        set_path(wire_value_field(v, wire_str_dup(arena, name)), name.data + name.size, arena);
    } else if (v.field->kind == WIRE_KIND_STR) {
        *(struct wire_str *)v.at = wire_str(path + 1);
    } else {
        message_edits_set(v, strtol(path + 1, NULL, 10));
    }
}

static void respond_to_command(int16_t key, struct wire_in request, struct wire_value response,
                               struct arena *arena)
{
    const struct wire_api *api = wire_api_of(key);
    if (!command->is_complete && !ARRAY_CONTAINS(command->keys, command->count, key)) {
        ASSERT(command->count < (int)ARRAY_LENGTH(command->keys));
        command->keys[command->count++] = key;
    }
    const struct console_command *row = &console_commands[command - command_apis];
    if (key == (int16_t)row->key) {
        interrupt_ms = MIN(world.now_ms + AFTER_CHANGE_MS, COMMAND_MAX_MS);
    }
    if (key == WIRE_LIST_OFFSETS) { /* A log must not be empty. */
        enum { EARLIEST = -2 };
        struct list_offsets_request r;
        ASSERT(wire_decode(api->request, response.version, &request, &r, arena) == ERR_NONE);
        if (r.topics.count > 0 && r.topics.items->partitions.items->timestamp == EARLIEST) {
            set_path(response, ".topics.partitions.offset=5", arena);
        }
    }
    char *rest = arena_strdup_or_null(arena, row->conditions);
    for (const char *word; (word = strsep(&rest, " ")) != NULL;) {
        if (starts_with(word, api->name) && word[strlen(api->name)] == '.') {
            set_path(response, word + strlen(api->name), arena);
        }
    }
}

struct buf *world_respond(UNUSED struct world *w, int32_t broker, const struct buf *frame)
{
    LOCAL_ARENA(arena);
    LOCAL_WIRE_OUT(out);
    struct wire_request_header h;
    struct wire_in in = wire_in_of(frame->data + 4, frame->size - 4);
    ASSERT(wire_get_request_header(&in, &h) == ERR_NONE);
    const struct wire_message *schema = wire_api_of(h.api_key)->response;
    const struct bytes *usual = get_usual_response(h.api_key, h.api_version);
    struct wire_value response =
        wire_value_of(schema, h.api_version, arena_alloc(&arena, wire_message_size(schema)));
    const struct wire_in request = in;
    in = wire_in_of(usual->data, usual->size);
    ASSERT(wire_decode(schema, h.api_version, &in, response.at, &arena) == ERR_NONE);
    if (command != NULL) {
        respond_to_command(h.api_key, request, response, &arena);
    }
    if (is_controller) {
        respond_as_controller(h.api_key, response);
    }
    /* Endless pages would only slow the fuzzer down. */
    bool is_edited = h.api_key != WIRE_DESCRIBE_STATISTICS || statistics_pages++ < EDITED_PAGES_MAX;
    for (const uint8_t *rule = rules.at; is_edited && rules.end - rule >= STEP_BYTES;
         rule += STEP_BYTES) {
        if (rule_applies(rule, h.api_key, broker)) {
            apply_rule(rule, h.api_key, response, &arena);
        }
    }
    wire_put_response_header(&out, h.api_key, h.api_version, h.correlation_id);
    ASSERT(wire_encode(schema, h.api_version, response.at, &out) == ERR_NONE);
    return buf_copy(out.bytes.data, out.bytes.size);
}

int64_t world_response_ms(struct world *w, UNUSED int32_t broker)
{
    return w->now_ms + w->network_ms;
}

void world_step(struct world *w)
{
    w->steps++;
}

/* No response may keep a poll from ending. */
static void check_progress(void)
{
    ASSERT(world.steps < WORLD_MAX_STEPS);
    if (command != NULL && world.now_ms >= interrupt_ms) {
        console_commands_interrupt();
    }
}

static void on_poll_ended(UNUSED void *ctx, UNUSED const char *why)
{
    statistics_pages = 0;
    if (++ended_polls == POLLS) {
        session_stop(&session);
    }
}

static void check_snapshot(const struct model *m)
{
    LOCAL_BYTES(recorded);
    const struct model *again = NULL;
    struct model_cause causes[MODEL_MAX_CAUSES];
    model_causes(m, causes);
    recording_encode(m, &recorded);
    ASSERT(recording_decode(recorded.data, recorded.size, &again) == ERR_NONE);
    model_unref(again);
}

static void run_polls(int flags)
{
    struct poll_scope scope = {.parts = POLL_MONITORED_PARTS,
                               .standard_apis = flags & IS_KAFKA,
                               .everything = flags & POLLS_EVERYTHING};
    if (!(flags & HAS_NO_DETAILS)) {
        scope.parts = ((1U << MODEL_PART_COUNT) - 1) & ~services_parts();
        scope.features = scope.broker_settings = scope.topic_settings = scope.all_dir_contents =
            true;
        scope.at_ms = WORLD_EPOCH_MS;
        poll_scope_add_partition(&scope, "t0", POLL_ALL_PARTITIONS);
        poll_scope_add_settings(&scope, "t0", 0);
        poll_scope_add_history(&scope);
    }
    struct err_text text;
    world.now_ms = world.steps = ended_polls = 0;
    world.network_ms = 50;
    is_controller = flags >= FIRST_CONTROLLER_FLAGS;
    environment_start(&world, check_progress);
    session_open(&session, &(struct session_events){.poll_ended = on_poll_ended}, NULL);
    ASSERT(session_start_poller(&session, &(struct target){.bootstrap = "t0:1"}, POLL_STAGE_MS,
                                POLL_REQUEST_MS, &text) == ERR_NONE);
    poll_set_interval(session.poll, INTERVAL_MS);
    poll_read_recent_samples(session.poll);
    poll_set_scope(session.poll, &scope);
    session_run(&session);
    ASSERT(wire_in_left(&rules) > 0 ||
           (session.model != NULL && session.model->broker_count == BROKERS &&
            session.model->group_count == 4));
    if (session.model != NULL) {
        check_snapshot(session.model);
    }
    session_close(&session);
}

static void run_command(size_t number, struct wire_in edits)
{
    rules = edits;
    command = &command_apis[number];
    world.now_ms = world.steps = ended_polls = statistics_pages = 0;
    is_controller = false;
    interrupt_ms = COMMAND_MAX_MS;
    environment_start(&world, check_progress);
    console_commands_run(number);
    const struct console_command *row = &console_commands[number];
    if (!ARRAY_CONTAINS(command->keys, command->count, (int16_t)row->key)) {
        fprintf(stderr, "`%s` sent no %s; run with FUZZ_TRACE=1, and correct its conditions\n",
                row->line, wire_api_of((int16_t)row->key)->name);
        abort();
    }
    command->is_complete = true;
    command = NULL;
}

struct step_limits step_mutator_limits(void)
{
    return (struct step_limits){.steps = STEPS_MAX, .mutations = 6};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (selectable_count == 0) {
        for (int flags = 0; flags < FLAG_SETS; flags++) {
            run_polls(flags);
        }
        selectable_count = api_count;
        for (size_t i = 0; i < console_commands_count; i++) {
            run_command(i, wire_in_of(data, 0));
        }
    }
    struct wire_in edits = wire_in_of(data, MIN(size, (size_t)STEPS_MAX * STEP_BYTES));
    int flags = size >= STEP_BYTES ? data[2] : 0;
    if (flags < FIRST_COMMAND_FLAGS || flags >= FIRST_CONTROLLER_FLAGS) {
        rules = edits;
        run_polls(flags);
        return 0;
    }
    size_t number = (size_t)(flags - FIRST_COMMAND_FLAGS) % console_commands_count;
    run_command(number, edits);
    return 0;
}
