#include "tests/broker/generated_requests.h"

#include <math.h>

#include "broker/server/server_internal.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

struct generator {
    const struct populated_broker *broker;
    const struct recipe *recipe;
    struct arena *arena;
    bool is_for_quorum; /* The request is about the metadata partition. */
    bool is_exhausted;  /* The recipe's boundary value does not exist. */
};

/* The place of a value in the request. */
struct place {
    const struct wire_field *field;
    const char *parent; /* The name of the enclosing field, or "". */
    int32_t object;     /* The number of the object that the enclosing array element names. */
    bool has_name;      /* The struct has a name, which takes the place of an id. */
};

/* Returns true if `name` is one of the space-separated `names`. */
static bool is_in(const char *name, const char *names)
{
    size_t size = strlen(name);
    for (const char *at = names; size > 0 && (at = strstr(at, name)) != NULL; at += size) {
        if ((at == names || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0')) {
            return true;
        }
    }
    return false;
}

static bool api_is_in(const struct generator *g, const char *names)
{
    return is_in(wire_api_of(g->recipe->key)->name, names);
}

static bool has_alternative(const struct generator *g, const char *field)
{
    return g->recipe->alternative != NULL && strcmp(g->recipe->alternative->field, field) == 0;
}

static bool grows(const struct generator *g, const struct wire_field *field)
{
    return g->recipe->field == field && g->recipe->variation >= VARY_EXISTING;
}

static int32_t object_at(const struct generator *g, int32_t index)
{
    enum variation variation = g->recipe->variation;
    return variation == VARY_REPEATED  ? 0
           : variation == VARY_UNKNOWN ? g->broker->size + index
                                       : index;
}

static const struct image_broker *registration(const struct generator *g)
{
    static const struct image_broker none;
    const struct image_broker *broker = image_broker(g->broker->node->broker->image, 1);
    return broker != NULL ? broker : &none;
}

static int64_t constant_number(const struct wire_field *field)
{
    static const struct {
        const char *names;
        int64_t value;
    } constants[] = {
        {"acks num_partitions replication_factor replica_id", -1},
        {"generation_id voter_id leader_id mechanism max_version_level committed_offset", 1},
        {"resource_type resource_type_filter resource_types", ACL_TOPIC},
        {"operation", ACL_ALL},
        {"permission_type", ACL_ALLOW},
        {"config_operation", 2}, /* APPEND */
        {"max_supported_version", 100},
        {"timeout_ms rebalance_timeout_ms", 500},
        {"session_timeout_ms transaction_timeout_ms", 900000},
        {"sections", INT32_MAX},
        {"iterations", 4096},
        {"port", 9093},
        {"partition_max_bytes value", 1 << 20},
    };
    for (size_t i = 0; i < COUNT(constants); i++) {
        if (is_in(field->name, constants[i].names)) {
            return constants[i].value;
        }
    }
    return field->default_value;
}

static int64_t sample_number(const struct generator *g, struct place place)
{
    const struct populated_broker *b = g->broker;
    const char *name = place.field->name;
    if (has_alternative(g, name)) {
        return g->recipe->alternative->value;
    }
    if (g->is_for_quorum && is_in(name, "current_leader_epoch leader_epoch replica_epoch")) {
        return quorum_epoch(b->node->broker->quorum);
    }
    if (g->is_for_quorum && is_in(name, "replica_id last_fetched_epoch")) {
        return strcmp(name, "replica_id") == 0 ? 2 : 0;
    }
    if (is_in(name, "partition partition_index index partitions partition_indexes")) {
        return place.object;
    }
    if (is_in(name, "broker_id broker_ids new_isr replicas preferred_successors candidate_id")) {
        return place.object + (api_is_in(g, "BrokerRegistration UnregisterBroker") ? 2 : 1);
    }
    if (is_in(name, "producer_id v3_and_below_producer_id producer_id_filters")) {
        return place.object < b->size ? b->producer_ids[place.object] : 1000000 + place.object;
    }
    if (is_in(name, "producer_epoch v3_and_below_producer_epoch")) {
        return b->producer_ids[0] >= 0 ? 0 : -1;
    }
    if (strcmp(name, "count") == 0) {
        bool has_many = g->recipe->field != NULL && grows(g, g->recipe->field) &&
                        strcmp(g->recipe->field->name, "assignments") == 0;
        return (place.object == 0 ? b->first_size : 1) + (has_many ? g->recipe->count : 1);
    }
    if (strcmp(name, "member_epoch") == 0 && api_is_in(g, "ConsumerGroupHeartbeat")) {
        return b->member_epoch;
    }
    return strcmp(name, "broker_epoch") == 0 ? registration(g)->epoch
                                             : constant_number(place.field);
}

/* Returns the kind of object that a string names, or NULL. */
static const char *object_kind(const struct generator *g, struct place place)
{
    const char *name = place.field->name;
    bool is_name = strcmp(name, "name") == 0;
    if (is_in(name, "topic topic_name topic_names subscribed_topic_names resource_name "
                    "resource_name_filter") ||
        (is_name && strstr(place.parent, "topic") != NULL)) {
        return api_is_in(g, "CreateTopics") && g->broker->is_populated ? "new-topic" : "topic";
    }
    if (is_in(name, "group_id group_ids groups groups_names coordinator_keys")) {
        return api_is_in(g, "JoinGroup SyncGroup Heartbeat LeaveGroup DescribeGroups") ? "classic"
               : strstr(wire_api_of(g->recipe->key)->name, "Share") != NULL            ? "share"
               : strstr(wire_api_of(g->recipe->key)->name, "Streams") != NULL          ? "streams"
               : api_is_in(g, "ConsumerGroupHeartbeat ConsumerGroupDescribe")          ? "consumer"
                                                                                       : "offsets";
    }
    if (is_in(name, "transactional_id transactional_ids v3_and_below_transactional_id")) {
        return api_is_in(g, "Produce") && !has_alternative(g, "records") ? NULL : "transaction";
    }
    bool is_user = is_in(name, "entity_name match") ||
                   (is_name && is_in(place.parent, "users deletions upsertions"));
    return is_user ? "user" : NULL;
}

/* Returns the name of a config, listener or feature, or NULL. */
static const char *setting_name(const struct generator *g, struct place place)
{
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    if (is_in(place.parent, "configs") && has_alternative(g, "resource_type")) {
        return arena_printf(g->arena, "listener.name.l%d.ssl.cipher.suites", place.object);
    }
    if (is_in(place.parent, "configs")) {
        return place.object == 0 ? "leader.replication.throttled.replicas" : NULL;
    }
    if (is_in(place.parent, "listeners leader_endpoints")) {
        return place.object == 0 ? "CONTROLLER" : NULL;
    }
    return is_in(place.parent, "features") && (size_t)place.object < count
               ? features[place.object].name
               : NULL;
}

static const char *constant_text(const struct generator *g, struct place place)
{
    const char *name = place.field->name;
    const struct {
        const char *names;
        const char *text;
    } constants[] = {
        {"cluster_id", broker_cluster_id(g->broker->node->broker)},
        {"path", broker_data_dir(g->broker->node->broker)},
        {"host host_filter", api_is_in(g, "CreateAcls DeleteAcls DescribeAcls") ? "*" : "10.0.0.1"},
        {"principal principal_filter", "User:*"},
        {"entity_type", "user"},
        {"key", "producer_byte_rate"},
        {"value", "0:1"},
        {"feature", "group.version"},
        {"protocol_type", "consumer"},
        {"states_filter", "Empty"},
        {"state_filters", "Ongoing"},
        {"types_filter", "classic"},
        {"resource_name", ""}, /* The cluster-wide configs of brokers. */
        {"name", setting_name(g, place)},
    };
    for (size_t i = 0; i < COUNT(constants); i++) {
        if (is_in(name, constants[i].names)) {
            bool is_unknown = grows(g, place.field) && g->recipe->variation == VARY_UNKNOWN;
            return is_unknown ? NULL : constants[i].text;
        }
    }
    return NULL;
}

static struct wire_str sample_list(const struct generator *g)
{
    enum { ITEM_BYTES_MAX = 16 };
    char *text = arena_array(g->arena, (size_t)g->recipe->count, ITEM_BYTES_MAX);
    int size = 0;
    for (int32_t i = 0; i < g->recipe->count; i++) {
        size += snprintf(text + size, ITEM_BYTES_MAX, "%s%d:1", i > 0 ? "," : "", object_at(g, i));
    }
    return (struct wire_str){text, size};
}

static struct wire_str sample_string(const struct generator *g, struct place place)
{
    const struct wire_field *field = place.field;
    const char *kind = object_kind(g, place);
    if (grows(g, field) && !(field->flags & WIRE_ARRAY)) {
        return sample_list(g);
    }
    if (kind != NULL && g->is_for_quorum) {
        return wire_str("__cluster_metadata");
    }
    if (kind != NULL && !(has_alternative(g, "resource_type") && place.object == 0)) {
        return wire_str(arena_printf(g->arena, "%s-%d", kind, place.object));
    }
    if (strcmp(field->name, "member_id") == 0 &&
        !api_is_in(g, "ConsumerGroupHeartbeat ShareGroupHeartbeat ShareFetch ShareAcknowledge "
                      "StreamsGroupHeartbeat")) {
        if (!api_is_in(g, "JoinGroup SyncGroup Heartbeat LeaveGroup")) {
            return field->flags & WIRE_DEFAULT_NULL ? WIRE_STR_NULL : wire_str("");
        }
        if (place.object < g->broker->first_size) {
            return g->broker->member_ids[place.object];
        }
    }
    const char *constant = constant_text(g, place);
    if (constant != NULL) {
        return wire_str(constant);
    }
    if ((field->flags & (WIRE_DEFAULT_NULL | WIRE_ARRAY)) == WIRE_DEFAULT_NULL &&
        wire_field_is_nullable(field, g->recipe->version)) {
        return WIRE_STR_NULL;
    }
    return wire_str(arena_printf(g->arena, "%s-%d", field->name, place.object));
}

static struct uuid sample_uuid(const struct generator *g, struct place place)
{
    const char *name = place.field->name;
    if (strcmp(name, "topic_id") == 0 && g->is_for_quorum) {
        return uuid_from_number(1);
    }
    if (strcmp(name, "topic_id") == 0 && place.object < g->broker->size) {
        return g->broker->topic_ids[place.object];
    }
    if (is_in(name, "id voter_directory_id") && place.object < registration(g)->log_dir_count) {
        return registration(g)->log_dirs[place.object];
    }
    struct uuid id = {{1}};
    memcpy(&id.bytes[4], &place.object, sizeof place.object);
    return place.field->tag >= 0 && !(place.field->flags & WIRE_ARRAY) ? uuid_zero() : id;
}

static struct wire_records sample_records(const struct generator *g)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    if (has_alternative(g, "records")) {
        builder.flags = BATCH_TRANSACTIONAL;
        builder.producer_id = g->broker->producer_ids[0];
        builder.producer_epoch = 0;
        builder.base_sequence = 0;
    }
    batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1}, (struct wire_bytes){NULL, -1},
                      NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct wire_records records = {arena_dup(g->arena, bytes.data, bytes.size), (int32_t)bytes.size,
                                   NULL};
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return records;
}

void request_set_number(const struct wire_field *field, void *at, int64_t value)
{
    size_t size = wire_element_size(field);
    if (field->kind == WIRE_KIND_F64) {
        *(double *)at = (double)value;
    } else if (field->kind == WIRE_KIND_BOOL) {
        *(bool *)at = value != 0;
    } else if (size == 1) {
        *(int8_t *)at = (int8_t)value;
    } else if (size == 2) {
        *(int16_t *)at = (int16_t)value;
    } else if (size == 4) {
        *(int32_t *)at = (int32_t)value;
    } else {
        *(int64_t *)at = value;
    }
}

static void fill_struct(struct generator *g, const struct wire_struct *type, uint8_t *at,
                        struct place outer);

static void fill_value(struct generator *g, struct place place, void *at)
{
    static const uint8_t zeros[32]; /* Also a valid consumer subscription and SCRAM-SHA-256 key. */
    switch ((enum wire_kind)place.field->kind) {
    case WIRE_KIND_STRUCT:
        fill_struct(g, place.field->type, at, place);
        break;
    case WIRE_KIND_STR:
        *(struct wire_str *)at = sample_string(g, place);
        break;
    case WIRE_KIND_UUID:
        *(struct uuid *)at = place.has_name ? uuid_zero() : sample_uuid(g, place);
        break;
    case WIRE_KIND_BYTES:
        *(struct wire_bytes *)at = (struct wire_bytes){zeros, sizeof zeros};
        break;
    case WIRE_KIND_RECORDS:
        *(struct wire_records *)at = sample_records(g);
        break;
    default:
        request_set_number(place.field, at, sample_number(g, place));
        break;
    }
}

static bool encloses(const struct wire_field *outer, const struct wire_field *inner)
{
    for (int i = 0; outer->type != NULL && i < outer->type->count; i++) {
        if (encloses(&outer->type->fields[i], inner)) {
            return true;
        }
    }
    return outer == inner;
}

/* Returns the number of elements in an array that does not grow. */
static int32_t sample_count(const struct generator *g, const struct wire_field *field)
{
    size_t features = 0;
    if (strcmp(field->name, "features") == 0) {
        feature_table(&features);
        return (int32_t)features;
    }
    if (is_in(field->name, "mirror mirrored_partitions") && has_alternative(g, field->name)) {
        return 1;
    }
    if (!is_in(field->name, "forgotten_topics_data offline_log_dirs cordoned_log_dirs deletions "
                            "configuration_keys producer_id_filters cursor mirror "
                            "mirrored_partitions hung_log_dirs") ||
        encloses(field, g->recipe->field)) {
        return 1;
    }
    return wire_field_is_nullable(field, g->recipe->version) ? -1 : 0;
}

static void fill_array(struct generator *g, struct place place, int32_t count,
                       struct wire_array *array)
{
    size_t step = wire_element_size(place.field);
    array->count = count;
    array->items = count > 0 ? arena_array(g->arena, (size_t)count, step) : NULL;
    /* An "entity" array is the name of the element that encloses it. */
    int32_t first = strcmp(place.field->name, "entity") == 0 ? place.object : 0;
    for (int32_t i = 0; i < count; i++) {
        place.object = grows(g, place.field) ? object_at(g, i) : first + i;
        fill_value(g, place, (uint8_t *)array->items + (size_t)i * step);
    }
}

static bool set_boundary_number(const struct wire_field *field, void *at, size_t number)
{
    static const double reals[] = {0, -1, 0.5, (double)INFINITY, (double)NAN};
    int64_t max = INT64_MAX >> (64 - 8 * wire_element_size(field));
    /* An int8 is usually an enumeration, and so gets more of the small values. */
    int64_t values[] = {0, 1, -1, 2, -2, max, -max - 1, 3, 4, 5, 8, 16, 32};
    if (field->kind == WIRE_KIND_F64) {
        *(double *)at = reals[number % COUNT(reals)];
        return number < COUNT(reals);
    }
    request_set_number(field, at, values[number % COUNT(values)]);
    return number < (field->kind == WIRE_KIND_BOOL ? 2
                     : field->kind == WIRE_KIND_I8 ? COUNT(values)
                                                   : 7);
}

/* Returns false if the field has no boundary value with the recipe's number. */
static bool set_boundary(struct generator *g, struct place place, void *at)
{
    const struct wire_field *field = place.field;
    size_t number = (size_t)g->recipe->count;
    size_t nulls = wire_field_is_nullable(field, g->recipe->version);
    if (field->flags & WIRE_ARRAY) {
        fill_array(g, place, (int32_t[]){0, 3, -1}[number % 3], at);
        return number < 2 + nulls;
    }
    if (field->kind == WIRE_KIND_UUID) {
        *(struct uuid *)at =
            number < 3 ? uuid_from_number((uint8_t)number) : g->broker->topic_ids[0];
        return number < 4;
    }
    if (field->kind < WIRE_KIND_UUID) {
        return set_boundary_number(field, at, number);
    }
    int32_t size = (int32_t[]){0, 1, INT16_MAX, -1}[number % 4];
    char *data = size < 0 ? NULL : memset(arena_alloc(g->arena, (size_t)size), 'a', (size_t)size);
    if (field->kind == WIRE_KIND_STR) {
        *(struct wire_str *)at = (struct wire_str){data, size};
    } else if (field->kind == WIRE_KIND_BYTES) {
        *(struct wire_bytes *)at = (struct wire_bytes){(uint8_t *)data, size};
    } else if (field->kind == WIRE_KIND_RECORDS) {
        *(struct wire_records *)at = (struct wire_records){(uint8_t *)data, size, NULL};
    }
    return field->kind != WIRE_KIND_STRUCT && number < 3 + nulls;
}

static void fill_field(struct generator *g, struct place place, void *at)
{
    const struct wire_field *field = place.field;
    if (g->recipe->field == field && g->recipe->variation == VARY_BOUNDARY) {
        g->is_exhausted = !set_boundary(g, place, at);
    } else if (field->flags & WIRE_ARRAY) {
        fill_array(g, place, grows(g, field) ? g->recipe->count : sample_count(g, field), at);
    } else if (!(field->flags & WIRE_POINTER)) {
        fill_value(g, place, at);
    } else if (sample_count(g, field) > 0) {
        *(void **)at = arena_alloc(g->arena, field->type->size_bytes);
        fill_value(g, place, *(void **)at);
    }
}

static void fill_struct(struct generator *g, const struct wire_struct *type, uint8_t *at,
                        struct place outer)
{
    struct place place = {.parent = outer.field != NULL ? outer.field->name : "",
                          .object = outer.object};
    wire_struct_defaults(type, at);
    for (int i = 0; i < type->count; i++) {
        place.has_name |= strcmp(type->fields[i].name, "name") == 0 &&
                          wire_field_exists(&type->fields[i], g->recipe->version);
    }
    for (int i = 0; i < type->count; i++) {
        place.field = &type->fields[i];
        if (wire_field_exists(place.field, g->recipe->version)) {
            fill_field(g, place, at + place.field->offset);
        }
    }
}

void *request_generate(const struct populated_broker *b, const struct recipe *recipe,
                       struct arena *arena)
{
    struct generator g = {.broker = b, .recipe = recipe, .arena = arena};
    g.is_for_quorum = recipe->key == WIRE_DESCRIBE_QUORUM ||
                      (recipe->route != ROUTE_BROKER && quorum_handles(recipe->key));
    void *request = request_new(recipe->key, arena);
    if (recipe->variation != VARY_DEFAULTS) {
        fill_struct(&g, &wire_api_of(recipe->key)->request->body, request, (struct place){0});
    }
    return g.is_exhausted ? NULL : request;
}

static void list_fields(const struct wire_struct *type, int16_t version, const char *prefix,
                        struct request_fields *out)
{
    for (int i = 0; type != NULL && i < type->count; i++) {
        const struct wire_field *field = &type->fields[i];
        if (wire_field_exists(field, version)) {
            char path[sizeof out->paths[0]];
            int size =
                snprintf(path, sizeof path, "%s%s%s", prefix, prefix[0] ? "." : "", field->name);
            assert_true(out->count < REQUEST_FIELDS_MAX && size < (int)sizeof path);
            memcpy(out->paths[out->count], path, (size_t)size + 1);
            out->fields[out->count++] = field;
            list_fields(field->type, version, path, out);
        }
    }
}

void request_fields_list(int16_t key, int16_t version, struct request_fields *out)
{
    out->count = 0;
    list_fields(&wire_api_of(key)->request->body, version, "", out);
}

const struct wire_field *request_field(int16_t key, int16_t version, const char *path)
{
    struct request_fields all;
    request_fields_list(key, version, &all);
    for (int i = 0; i < all.count; i++) {
        if (strcmp(all.paths[i], path) == 0) {
            return all.fields[i];
        }
    }
    fail_msg("%s version %d has no field %s", wire_api_of(key)->name, version, path);
    return NULL;
}

const struct alternative *request_alternative(const struct request_fields *fields, int index)
{
    static const struct alternative all[] = {
        {"resource_type", 4},    /* A broker's configs, or the cluster's ACLs. */
        {"config_operation", 3}, /* SUBTRACT */
        {"pattern_type_filter", ACL_MATCH},
        {"session_epoch", 0}, /* Creates a fetch session. */
        {"key_type", 1},      /* A transaction coordinator. */
        {"verify_only", 1},
        {"records", 1}, /* A transactional batch. */
        {"mirror", 1},
        {"is_from_mirror", 1},
        {"mirrored_partitions", 1},
        {"is_share_group", 1},
    };
    for (size_t i = 0; i < COUNT(all); i++) {
        for (int k = 0; k < fields->count; k++) {
            if (strcmp(fields->fields[k]->name, all[i].field) == 0 && index-- == 0) {
                return &all[i];
            }
        }
    }
    return NULL;
}

bool route_serves(enum route route, const struct api_row *row)
{
    static const int masks[ROUTES] = {API_BROKER, API_CONTROLLER, API_IN_ENVELOPE};
    return (row->listeners & masks[route]) != 0;
}
