/* Happy path: a pass visits every item, in slices, about once a second. At its end, one
 * OffsetForLeaderEpoch request (KIP-101) asks each leader where the strays' last epochs end in its
 * log.
 *
 * Failure modes: a request that fails is repeated after the next pass. An answer counts only for
 * the partition epoch in which it was requested. */
#include "broker/replica/manager/set_aside_review.h"

#include "broker/env/audit.h"
#include "broker/log/set_aside/held_logs.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/remote_data.h"
#include "broker/replica/manager/held_replicas.h"
#include "broker/replica/manager/set_aside_judge.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/messages/offset_for_leader_epoch.h"

enum {
    ITEMS_PER_SLICE = 256,
    PASS_INTERVAL_MS = 1000, /* Each item adds a millisecond. */
    PASS_INTERVAL_MAX_MS = 30000,
    WARNING_INTERVAL_MS = 3600 * 1000,
    STRAYS_PER_QUERY = 1000,
    QUERY_VERSION = 4,
    QUERY_TIMEOUT_MS = 5000
};

struct asked_stray {
    struct log_dir *dir;
    const char *name;
    int32_t partition_epoch;
};

/* The request has one topic entry for each stray. */
struct stray_query {
    struct replica_manager *manager;
    int32_t leader;
    bool is_sent;
    struct rpc_call call;
    struct arena arena;
    struct offset_for_leader_epoch_request request;
    struct asked_stray strays[STRAYS_PER_QUERY];
    UT_hash_handle hh;
};

static void free_query(struct stray_query *query)
{
    HASH_DEL(query->manager->set_aside.queries, query);
    arena_free(&query->arena);
    mem_free(query);
}

static void apply_answer(const struct stray_query *query, const struct asked_stray *asked,
                         const struct offset_for_leader_epoch_response_topic *topic)
{
    struct set_aside_item *item = set_aside_find(asked->dir, asked->name);
    const struct offset_for_leader_epoch_response_partition *answer = topic->partitions.items;
    if (item == NULL || topic->partitions.count != 1 || !wire_str_is(topic->topic, item->topic) ||
        answer->partition != item->partition || answer->error_code != KAFKA_NONE) {
        return;
    }
    /* The checkpointed high watermark may be unknown, or older than the first record. */
    int64_t committed_offset =
        item->high_watermark > 0 ? item->high_watermark : item->content.min_end_offset;
    item->evidence.is_contradicted |= MAX(answer->end_offset, 0) < committed_offset;
    item->evidence.confirmed_epoch = asked->partition_epoch;
    item->evidence.confirmed_ms = env_expiry_ms(query->manager->env);
}

static void on_answers(struct rpc_call *call, const struct client_result *result)
{
    struct stray_query *query = CONTAINER_OF(call, struct stray_query, call);
    const struct offset_for_leader_epoch_response *response = result->response;
    if (result->error != ERR_NONE) {
        env_debug(query->manager->env, "cannot compare stray replicas with broker %d: %s",
                  query->leader, result->error_message);
    } else if (response->topics.count == query->request.topics.count) {
        for (int32_t i = 0; i < response->topics.count; i++) {
            apply_answer(query, &query->strays[i], &response->topics.items[i]);
        }
    }
    free_query(query);
}

static void ask_leader(struct replica_manager *manager, struct log_dir *dir,
                       const struct set_aside_item *item, const struct image_partition *partition)
{
    struct stray_query *query =
        HASH_GET(manager->set_aside.queries, &partition->leader, sizeof partition->leader);
    if (query == NULL) {
        query = mem_zalloc(sizeof *query);
        query->manager = manager;
        query->leader = partition->leader;
        query->request.replica_id = manager->config.broker_id;
        ITEMS_RESERVE(&query->arena, query->request.topics, STRAYS_PER_QUERY);
        HASH_ADD(hh, manager->set_aside.queries, leader, sizeof query->leader, query);
    }
    if (query->is_sent || query->request.topics.count == STRAYS_PER_QUERY) {
        return;
    }
    int32_t index = query->request.topics.count++;
    struct offset_for_leader_epoch_request_partition asked = {
        .partition = item->partition,
        .current_leader_epoch = partition->leader_epoch,
        .leader_epoch = item->last_epoch >= 0 ? item->last_epoch : partition->leader_epoch};
    query->strays[index] = (struct asked_stray){dir, arena_strdup(&query->arena, item->name),
                                                partition->partition_epoch};
    query->request.topics.items[index] = (struct offset_for_leader_epoch_request_topic){
        .topic = wire_str(arena_strdup(&query->arena, item->topic)),
        .partitions = {arena_dup(&query->arena, &asked, sizeof asked), 1}};
}

static void send_queries(struct replica_manager *manager)
{
    HASH_FOREACH(query, manager->set_aside.queries) {
        if (!query->is_sent) {
            query->is_sent = true;
            query->call = (struct rpc_call){.broker_id = query->leader,
                                            .channel = RPC_CHANNEL_LOOKUP,
                                            .api_key = WIRE_OFFSET_FOR_LEADER_EPOCH,
                                            .min_version = QUERY_VERSION,
                                            .max_version = QUERY_VERSION,
                                            .request = &query->request,
                                            .timeout_ms = QUERY_TIMEOUT_MS,
                                            .done = on_answers};
            rpc_send(manager->config.rpc, &query->call);
        }
    }
}

/* One principal, such as an operator's tool, may delete the topics of many tenants, and one prefix
 * may cover many principals. So an owner is the principal together with the longest prefix that has
 * a policy. */
static const char *owner_of(const struct image *image, const char *topic, const char *principal,
                            struct arena *arena)
{
    char *prefix = arena_printf(arena, "%s", topic);
    size_t longest = 0;
    bool has_longer = true;
    for (size_t length = 1; has_longer && topic[length - 1] != '\0'; length++) {
        prefix[length - 1] = topic[length - 1];
        prefix[length] = '\0';
        has_longer = false;
        /* A key is "PREFIX RULE", and a space sorts before all characters of a name. */
        FOR_EACH_ROW(row, image, STORED_POLICIES, prefix) {
            has_longer = strncmp(row->key, prefix, length) == 0;
            longest = has_longer && row->key[length] == ' ' ? length : longest;
            break;
        }
    }
    return longest == 0 ? principal
                        : arena_printf(arena, "%s%s%.*s*", principal,
                                       principal[0] != '\0' ? " " : "", (int)longest, topic);
}

static void gather_live_facts(struct replica_manager *manager, const struct image_topic *topic,
                              struct set_aside_facts *facts)
{
    int32_t index = facts->item->partition;
    const struct replica *replica = replicas_find(manager, &topic->id, index);
    struct replica_settings settings = {0};
    manager->config.topic_settings(manager->config.ctx, topic->name, NULL, &settings);
    facts->is_live = true;
    facts->partition =
        index >= 0 && index < topic->partition_count ? topic->partitions[index] : NULL;
    facts->is_assigned_here = facts->partition != NULL &&
                              ids_contain(facts->partition->replicas, manager->config.broker_id);
    facts->was_adopted =
        facts->partition != NULL &&
        facts->partition->clean_since_epoch ==
            stored_table_number(manager->image, STORED_UNDELETED, UUID_TEXT(&topic->id));
    facts->has_log_here = replica != NULL && replica->dir != NULL;
    facts->delete_delay_ms = settings.log.file_delete_delay_ms;
    facts->retention_ms = settings.log.set_aside_retention_ms;
    if (settings.log.cleanup_delete && settings.log.retention_ms >= 0) {
        facts->retention_ms = MIN(facts->retention_ms, settings.log.retention_ms);
    }
}

/* `topic` and `held` may be NULL. */
static struct set_aside_facts gather_facts(struct replica_manager *manager,
                                           const struct log_dir *dir,
                                           const struct set_aside_item *item,
                                           const struct image_topic *topic,
                                           const struct held_topic *held)
{
    struct set_aside_facts facts = {
        .item = item,
        .now_ms = env_expiry_ms(manager->env),
        .is_in_use = set_aside_is_in_use(dir, item),
        .has_session = env_now_ms(manager->env) < manager->isolation.expires_ms,
        .is_purged = held_topic_was_purged(manager->image, &item->topic_id),
        .is_held = held_topic_exists(manager->image, &item->topic_id),
        .deleted_offset = -1,
        .hold_expires_ms = -1};
    if (topic != NULL) {
        gather_live_facts(manager, topic, &facts);
    }
    if (held != NULL) {
        int64_t hold_ms =
            MIN(held->retention_ms, manager->config.hold_limit_ms(manager->config.ctx));
        facts.deleted_offset = held->deleted_offset;
        facts.hold_expires_ms =
            MAX(held->deleted_ms + hold_ms,
                remote_data_incomplete_until_ms(manager->image, &held->topic_id));
    } else if (item->kind == SET_ASIDE_HELD) {
        facts.relation = held_replicas_compare_mark(manager, item->mark);
    }
    return facts;
}

static void warn_of_item(struct replica_manager *manager, const struct set_aside_item *item)
{
    if (env_now_ms(manager->env) >= manager->set_aside.next_warning_ms) {
        manager->set_aside.next_warning_ms = env_now_ms(manager->env) + WARNING_INTERVAL_MS;
        env_warn(manager->env,
                 "keeping %s, because %s. If the metadata is empty or an old copy, stop the "
                 "cluster and put "
                 "the current one back. `barnabas set-aside list` shows all such data",
                 item->path, item->reason);
    }
}

static void take_step(struct replica_manager *manager, struct log_dir *dir,
                      struct set_aside_item *item, const struct set_aside_facts *facts,
                      enum set_aside_step step)
{
    switch (step) {
    case SET_ASIDE_STEP_NONE:
        break;
    case SET_ASIDE_STEP_DISTRUST:
    case SET_ASIDE_STEP_WARN:
        item->evidence.is_contradicted |= step == SET_ASIDE_STEP_DISTRUST;
        warn_of_item(manager, item);
        break;
    case SET_ASIDE_STEP_ABANDON:
        held_logs_abandon(dir, item);
        break;
    case SET_ASIDE_STEP_ASK_LEADER:
        ask_leader(manager, dir, item, facts->partition);
        break;
    case SET_ASIDE_STEP_START_RETENTION:
        set_aside_start_retention(dir, item);
        break;
    case SET_ASIDE_STEP_ERASE:
        if (!audit_is_backlogged(false)) { /* Otherwise a later pass erases it. */
            LOCAL_ARENA(arena);
            bool is_erasing = set_aside_erase(
                dir, item,
                item->expires_ms < 0 ? item->reason
                                     : arena_printf(&arena, "it has expired; %s", item->reason));
            ASSERT(is_erasing);
        }
        break;
    }
}

static void on_review_due(struct env_timer *timer)
{
    set_aside_review_run(CONTAINER_OF(timer, struct replica_manager, set_aside.timer));
}

static void schedule_review(struct replica_manager *manager, int64_t delay_ms)
{
    manager->set_aside.timer.fire = on_review_due;
    env_timer_after(manager->env, &manager->set_aside.timer, delay_ms);
}

static void review_item(void *ctx, struct log_dir *dir, struct set_aside_item *item)
{
    struct replica_manager *manager = ctx;
    const struct image *image = manager->image;
    if (image == NULL || manager->set_aside.is_stopped) {
        return;
    }
    if (!env_timer_armed(&manager->set_aside.timer)) {
        schedule_review(manager, PASS_INTERVAL_MS);
    }
    LOCAL_ARENA(arena);
    struct held_topic held;
    bool has_row = held_topic_get(image, &item->topic_id, &arena, &held);
    const struct image_topic *topic = image_topic_by_id(image, &item->topic_id);
    const char *name = topic != NULL ? topic->name
                       : has_row     ? wire_str_dup(&arena, held.name)
                                     : item->topic;
    const char *owner = item->owner; /* The audit line of an ended hold names its owner. */
    if (has_row || item->kind != SET_ASIDE_HELD) {
        owner = owner_of(image, name, has_row ? wire_str_dup(&arena, held.deleted_by) : "", &arena);
    }
    if (!set_aside_is_directory(item)) { /* A file expires by the rules of its log. */
        set_aside_classify(dir, item, item->state, name, owner);
        return;
    }
    struct set_aside_facts facts = gather_facts(manager, dir, item, topic, has_row ? &held : NULL);
    struct set_aside_verdict verdict = set_aside_judge(&facts);
    set_aside_classify(dir, item, verdict.state, name, owner);
    item->reason = verdict.reason;
    item->expires_ms = verdict.expires_ms;
    bool is_known = facts.is_held || (facts.is_live && item->kind != SET_ASIDE_HELD);
    if (is_known && verdict.state != SET_ASIDE_UNCHECKED) {
        item->evidence.was_explained = verdict.state != SET_ASIDE_UNEXPLAINED;
    }
    take_step(manager, dir, item, &facts, verdict.step);
}

void set_aside_review_run(struct replica_manager *manager)
{
    struct set_aside_review *review = &manager->set_aside;
    if (review->is_stopped) {
        return;
    }
    int items_left = ITEMS_PER_SLICE;
    while (review->dir_index < manager->dir_count &&
           set_aside_review_next(manager->dirs[review->dir_index], &items_left)) {
        review->dir_index++;
    }
    review->item_count += ITEMS_PER_SLICE - items_left;
    if (review->dir_index < manager->dir_count) {
        schedule_review(manager, 1);
        return;
    }
    send_queries(manager);
    if (review->item_count > 0) {
        schedule_review(manager, MIN(PASS_INTERVAL_MS + review->item_count, PASS_INTERVAL_MAX_MS));
    }
    review->dir_index = 0;
    review->item_count = 0;
}

void set_aside_review_stop(struct replica_manager *manager)
{
    manager->set_aside.is_stopped = true;
    env_timer_cancel(manager->env, &manager->set_aside.timer);
    HASH_FOREACH(query, manager->set_aside.queries) {
        if (query->is_sent) {
            rpc_cancel(&query->call);
        }
        free_query(query);
    }
}

static bool is_needed(void *ctx, const struct log_dir *dir, const struct set_aside_item *item)
{
    const struct replica *replica = replicas_find(ctx, &item->topic_id, item->partition);
    if (replica == NULL || replica->dir != dir) {
        return false;
    }
    return set_aside_is_directory(item) ? item->may_return && replica->state != REPLICA_ONLINE
                                        : replica->move != NULL;
}

void set_aside_review_attach(struct replica_manager *manager, struct log_dir **dirs, int count)
{
    struct set_aside_reviewer reviewer = {is_needed, review_item, manager, dirs, count};
    for (int i = 0; i < count; i++) {
        set_aside_attach(dirs[i], manager != NULL ? reviewer : (struct set_aside_reviewer){0});
    }
}
