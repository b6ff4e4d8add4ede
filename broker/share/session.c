/* Share sessions. A session belongs to one member of a group and to the connection that opened it.
 * It lists the partitions that the member fetches from, and identifies the member's locks. */
#include "broker/memory/budget.h"
#include "broker/share/share_internal.h"
#include "common/wire/kafka_error.h"

enum { DEAD_LETTER_SHARE_VERSION = 2, WARNING_INTERVAL_MS = 60000 };
/* A session may list partitions that do not exist, and one response has a result for each. */
enum { SESSION_PARTITIONS_MAX = 50000 };
enum { KEY_BYTES = sizeof(struct uuid) + sizeof(int32_t) };
_Static_assert(sizeof(struct share_partition_key) == KEY_BYTES, "a hash key must have no padding");

const char *share_override_of(void *ctx, const char *name)
{
    return image_configs_value(*(const struct image_configs **)ctx, name);
}

const struct share_group_settings *share_group_settings(struct share_group *group)
{
    const struct shares_config *config = &group->shares->config;
    if (group->settings_offset != image_offset(config->image)) {
        const struct image_configs *configs =
            image_configs(config->image, IMAGE_RESOURCE_GROUP, group->id);
        group->settings =
            share_group_settings_resolve(config->settings, share_override_of, (void *)&configs);
        group->has_dead_letters =
            group->settings.dead_letter_topic[0] != '\0' &&
            image_feature_level(config->image, "share.version") >= DEAD_LETTER_SHARE_VERSION;
        group->settings_offset = image_offset(config->image);
    }
    return &group->settings;
}

struct in_flight_actor share_group_actor(struct share_group *group, uint64_t owner)
{
    const struct share_group_settings *settings = share_group_settings(group);
    int64_t now_ms = env_now_ms(group->shares->env);
    return (struct in_flight_actor){.owner = owner,
                                    .now_ms = now_ms,
                                    .lock_until_ms = now_ms + settings->record_lock_duration_ms,
                                    .delivery_count_limit = settings->delivery_count_limit,
                                    .max_record_locks = settings->partition_max_record_locks,
                                    .may_renew = settings->renew_acknowledge_enable,
                                    .has_dead_letters = group->has_dead_letters};
}

/* A group has two hash tables, and a session one. */
static int64_t named_bytes(size_t struct_bytes, struct wire_str name, int64_t tables)
{
    return memory_block_bytes(struct_bytes + (size_t)name.size + 1) + MEMORY_HASH_ITEM_BYTES +
           tables * MEMORY_HASH_TABLE_BYTES;
}

/* The group's share partitions also keep a group in the delivery table. */
static int64_t group_bytes(struct wire_str id)
{
    return named_bytes(sizeof(struct share_group), id, 2) +
           named_bytes(sizeof(struct delivery_group), id, 1);
}

static struct share_group *group_new(struct shares *shares, const struct share_session_key *key)
{
    size_t size = (size_t)key->group_id.size;
    struct share_group *group = mem_zalloc(sizeof *group + size + 1);
    memcpy(group->id, key->group_id.data, size);
    group->shares = shares;
    group->settings_offset = INT64_MIN;
    memory_charge_set(&group->charge, key->account, MEMORY_SHARE_SESSIONS,
                      group_bytes(key->group_id));
    HASH_ADD_KEYPTR(hh, shares->groups, group->id, size, group);
    return group;
}

void share_group_free_if_unused(struct share_group *group)
{
    if (group->sessions == NULL && group->partitions == NULL) {
        HASH_DEL(group->shares->groups, group);
        memory_charge_release(&group->charge);
        mem_free(group);
    }
}

static int64_t part_bytes(void)
{
    int64_t waiter_slot_bytes = 2 * sizeof(struct heap_node *);
    return memory_block_bytes(sizeof(struct share_session_part)) + MEMORY_HASH_ITEM_BYTES +
           waiter_slot_bytes;
}

void share_session_add_measured(struct share_session_part *part, int64_t bytes)
{
    struct share_session *session = part->session;
    ASSERT(bytes > 0 && part->measured_bytes == 0 && list_empty(&part->due));
    part->measured_bytes = bytes;
    session->measured.count++;
    session->measured.bytes += bytes;
    list_push(&session->measured_parts, &part->due);
}

struct share_measured share_session_measured(const struct share_session *session)
{
    return session->measured;
}

void share_session_clear_measured(struct share_session *session)
{
    LIST_FOREACH_ENTRY(part, &session->measured_parts, struct share_session_part, due) {
        part->measured_bytes = 0;
    }
    session->measured = (struct share_measured){0};
    list_splice(&session->measured_parts, &session->due);
    list_splice(&session->due, &session->measured_parts);
}

static void make_due(struct share_session_part *part)
{
    if (part->measured_bytes > 0) {
        part->session->measured.count--;
        part->session->measured.bytes -= part->measured_bytes;
        part->measured_bytes = 0;
        list_remove(&part->due);
    }
    if (list_empty(&part->due)) {
        list_push(&part->session->due, &part->due);
    }
}

bool share_session_wake(struct share_session_part *part)
{
    make_due(part);
    return part->session->request != NULL && part->session->request->wake(part->session->request);
}

bool share_session_add(struct share_session *session, const struct share_partition_key *key)
{
    struct share_session_part *part = HASH_GET(session->parts, key, sizeof *key);
    if (part == NULL) {
        if (HASH_COUNT(session->parts) == SESSION_PARTITIONS_MAX ||
            !memory_admit(session->charge.account, MEMORY_SHARE_SESSIONS, part_bytes())) {
            return false;
        }
        memory_charge_add(&session->charge, part_bytes());
        part = mem_alloc(sizeof *part);
        *part = (struct share_session_part){.key = *key, .session = session};
        list_init(&part->due);
        share_waiter_init(&part->waiter);
        HASH_ADD(hh, session->parts, key, sizeof part->key, part);
        (void)share_partition_join(part, false);
    }
    make_due(part);
    return true;
}

static void part_free(struct share_session *session, struct share_session_part *part)
{
    ASSERT(part->measured_bytes == 0);
    share_partition_leave(part);
    list_remove(&part->due);
    memory_charge_add(&session->charge, -part_bytes());
    HASH_DEL(session->parts, part);
    mem_free(part);
}

void share_session_forget(struct share_session *session, const struct share_partition_key *key)
{
    struct share_session_part *part = HASH_GET(session->parts, key, sizeof *key);
    if (part != NULL) {
        part_free(session, part);
    }
}

static void remove_parts(struct share_session *session, bool releases)
{
    HASH_FOREACH(part, session->parts) {
        if (releases && part->partition != NULL) {
            share_partition_release(part->partition, session->owner);
        }
        part_free(session, part);
    }
}

bool share_session_is_empty(const struct share_session *session)
{
    return session->parts == NULL;
}

struct list *share_session_due(struct share_session *session)
{
    /* New metadata may have changed a topic, an ACL or the group's settings. */
    int64_t offset = image_offset(session->group->shares->config.image);
    if (session->checked_offset != offset) {
        session->checked_offset = offset;
        for (struct share_session_part *part = session->parts; part != NULL; part = part->hh.next) {
            make_due(part);
        }
    }
    return &session->due;
}

const struct share_group_settings *share_session_settings(struct share_session *session)
{
    return share_group_settings(session->group);
}

void share_session_detach(struct share_session *session)
{
    share_session_clear_measured(session);
    session->request = NULL;
}

static void abort_request(struct share_session *session, enum kafka_error error)
{
    if (session->request != NULL) {
        session->request->abort(session->request, error);
        ASSERT(session->request == NULL);
    }
}

void share_session_close(struct share_session *session)
{
    struct share_group *group = session->group;
    abort_request(session, KAFKA_SHARE_SESSION_NOT_FOUND);
    remove_parts(session, true);
    list_remove(&session->connection_node);
    memory_count_slots(session->charge.account, LIMIT_SHARE_SESSIONS, -1);
    memory_charge_release(&session->charge);
    HASH_DEL(group->sessions, session);
    mem_free(session);
    group->shares->statistics.sessions--;
    share_group_free_if_unused(group);
}

static bool has_free_slot(struct shares *shares, const struct memory_account *account)
{
    int32_t limit = settings_int(shares->config.settings->values, "group.share.max.share.sessions");
    if (memory_has_slot(account, shared_limit_of(LIMIT_SHARE_SESSIONS, limit),
                        shares->statistics.sessions)) {
        return true;
    }
    memory_report_refusal(account, "share sessions", "group.share.max.share.sessions");
    if (logger_limit_is_first(&shares->session_warnings, env_now_ms(shares->env),
                              WARNING_INTERVAL_MS)) {
        env_warn(shares->env,
                 "a share consumer receives no records, because this broker already has %d "
                 "share sessions; raise group.share.max.share.sessions",
                 limit);
    }
    return false;
}

/* `group` is NULL if it does not exist yet. Returns NULL if a limit is reached. */
static struct share_session *session_new(struct shares *shares, struct share_group *group,
                                         const struct share_session_key *key)
{
    int64_t bytes = named_bytes(sizeof(struct share_session), key->member_id, 1);
    int64_t new_group_bytes = group == NULL ? group_bytes(key->group_id) : 0;
    if (!has_free_slot(shares, key->account) ||
        !memory_admit(key->account, MEMORY_SHARE_SESSIONS, bytes + new_group_bytes)) {
        return NULL;
    }
    size_t size = (size_t)key->member_id.size;
    struct share_session *session = mem_zalloc(sizeof *session + size + 1);
    memcpy(session->member_id, key->member_id.data, size);
    session->group = group != NULL ? group : group_new(shares, key);
    session->owner = ++shares->last_owner;
    list_init(&session->connection_node);
    list_init(&session->due);
    list_init(&session->measured_parts);
    memory_charge_set(&session->charge, key->account, MEMORY_SHARE_SESSIONS, bytes);
    HASH_ADD_KEYPTR(hh, session->group->sessions, session->member_id, size, session);
    memory_count_slots(key->account, LIMIT_SHARE_SESSIONS, 1);
    shares->statistics.sessions++;
    return session;
}

enum kafka_error share_session_attach(struct shares *shares, const struct share_session_key *key,
                                      struct share_request *request, struct share_session **out)
{
    ASSERT(key->group_id.size > 0 && key->member_id.size > 0);
    struct share_group *group = HASH_GET(shares->groups, key->group_id.data, key->group_id.size);
    struct share_session *session =
        group != NULL ? HASH_GET(group->sessions, key->member_id.data, key->member_id.size) : NULL;
    bool opens = key->epoch == SHARE_EPOCH_OPEN;
    if (session == NULL && opens) {
        session = session_new(shares, group, key);
    }
    if (session == NULL) {
        return opens ? KAFKA_SHARE_SESSION_LIMIT_REACHED : KAFKA_SHARE_SESSION_NOT_FOUND;
    }
    if (!opens && key->epoch != SHARE_EPOCH_CLOSE && key->epoch != session->epoch) {
        return KAFKA_INVALID_SHARE_SESSION_EPOCH;
    }
    abort_request(session, KAFKA_INVALID_SHARE_SESSION_EPOCH);
    if (opens) {
        remove_parts(session, false);
        list_remove(&session->connection_node);
        list_push(key->connection, &session->connection_node);
        memory_count_slots(session->charge.account, LIMIT_SHARE_SESSIONS, -1);
        memory_count_slots(key->account, LIMIT_SHARE_SESSIONS, 1);
        memory_charge_set(&session->charge, key->account, MEMORY_SHARE_SESSIONS,
                          session->charge.bytes);
    }
    session->epoch = key->epoch == INT32_MAX ? 1 : key->epoch + 1;
    session->request = request;
    session->request_number = ++shares->last_request_number;
    *out = session;
    return KAFKA_NONE;
}

static void close_disconnected(struct turn *turn)
{
    struct shares *shares = CONTAINER_OF(turn, struct shares, close_disconnected);
    LIST_DRAIN(session, &shares->disconnected, struct share_session, connection_node) {
        share_session_close(session);
        if (scheduler_turn_is_over(shares->env)) {
            scheduler_request_turn(shares->env, NULL, turn);
            return;
        }
    }
}

void shares_on_disconnect(struct shares *shares, struct list *sessions)
{
    if (!list_empty(sessions)) {
        list_splice(&shares->disconnected, sessions);
        scheduler_request_turn(shares->env, NULL, &shares->close_disconnected);
    }
}

bool shares_are_enabled(const struct shares *shares)
{
    return image_feature_level(shares->config.image, "share.version") > 0;
}

void shares_apply(struct shares *shares, const struct image_delta *delta)
{
    if (!delta->features || shares_are_enabled(shares)) {
        return;
    }
    for (struct share_group *group = shares->groups; group != NULL; group = group->hh.next) {
        for (struct share_session *each = group->sessions; each != NULL; each = each->hh.next) {
            list_remove(&each->connection_node);
            list_push(&shares->disconnected, &each->connection_node);
            scheduler_request_turn(shares->env, NULL, &shares->close_disconnected);
        }
    }
}

struct shares *shares_new(struct env *env, const struct shares_config *config)
{
    struct shares *shares = mem_zalloc(sizeof *shares);
    shares->env = env;
    shares->config = *config;
    shares->close_disconnected =
        (struct turn){.run = close_disconnected, .activity = "closing share sessions"};
    list_init(&shares->disconnected);
    list_init(&shares->read_aheads);
    list_init(&shares->lookups);
    list_init(&shares->waiting_letters);
    delivery_table_init(&shares->deliveries);
    return shares;
}

void shares_stop(struct shares *shares)
{
    if (shares == NULL) {
        return;
    }
    /* A group is freed with its last session or partition. */
    while (shares->groups != NULL) {
        if (shares->groups->sessions != NULL) {
            ASSERT(shares->groups->sessions->request == NULL);
            share_session_close(shares->groups->sessions);
        } else {
            share_partition_free(shares->groups->partitions);
        }
    }
    scheduler_cancel_turn(&shares->close_disconnected);
    env_timer_cancel(shares->env, &shares->read_ahead_expiry);
}

void shares_free(struct shares *shares)
{
    if (shares != NULL) {
        ASSERT(shares->groups == NULL);
        share_partition_free_lookups(shares);
        delivery_table_free(&shares->deliveries);
        mem_free(shares);
    }
}

const struct share_statistics *shares_statistics(const struct shares *shares)
{
    return &shares->statistics;
}

struct delivery_table *shares_deliveries(struct shares *shares)
{
    delivery_table_expire(&shares->deliveries, env_now_ms(shares->env));
    return &shares->deliveries;
}
