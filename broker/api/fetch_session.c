/* Fetch sessions (KIP-227) cache a client's partitions, so that its requests list only changes.
 *
 * Happy path: a full request (epoch 0) creates a session. Each later request carries the session
 * id, the next epoch, and the partitions to add, update or remove.
 *
 * Failure modes: an unknown session, a wrong epoch or a switch between topic ids and names returns
 * an error, and the client starts again with a full request.
 *
 * When the cache is full, a session that has been idle for two minutes is evicted, or else one of
 * lower priority (Kafka's FetchSessionCacheShard.tryEvict). If none can be evicted, or the cache
 * holds too many partitions, the request is served without a session. Follower sessions are large,
 * so they always expire after 30 idle seconds. Other idle sessions expire once the cache holds half
 * of its partition limit.
 *
 * Sessions are independent of connections, but belong to one principal. A delayed request fails if
 * its session is evicted, and gets an empty response if the client closes the session. */
#include <string.h>

#include "broker/api/fetch.h"
#include "broker/api/fetch_session.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum { FOLLOWER_IDLE_MS = 30000, SWEEP_EVERY_MS = 10000 };
enum { EVICT_AFTER_MS = 120000, PARTITIONS_MAX = 1 << 20, EVICTION_BACKOFF_MS = 1000 };
enum { EPOCH_NONE = -1, EPOCH_FULL = 0 };
enum { CACHED_NAME_MAX_BYTES = 255 };

struct fetch_session {
    int32_t id;
    int32_t epoch;   /* The epoch expected in the next request. */
    bool privileged; /* The session belongs to a follower. */
    struct principal *owner;
    uint64_t acl_version; /* The ACLs against which the idle partitions were authorized. */
    int64_t created_ms;
    int64_t used_ms;
    int32_t size; /* The number of partitions that this session contributes to the cache's size. */
    struct fetch_set set;
    struct list used; /* Entry in the cache's LRU list. */
    UT_hash_handle hh;
};

struct fetch_sessions {
    struct env *env;
    int32_t slots;
    struct fetch_session *by_id; /* A hash table of all sessions. */
    struct list used;            /* All sessions, least recently used first. */
    int64_t size;
    uint64_t check_count;
    int64_t swept_ms;
    /* The last new session that was rejected because the cache was full and no session could be
     * evicted. */
    struct fetch_session rejected;
    /* After a search for a fetch session to evict has failed, it is not repeated until this time.
     * The exception is a new session with a higher priority than the one that was rejected. */
    int64_t rejected_until_ms;
};

struct fetch_sessions *fetch_sessions_new(struct env *env, int32_t slots)
{
    struct fetch_sessions *cache = mem_zalloc(sizeof *cache);
    cache->env = env;
    cache->slots = slots;
    list_init(&cache->used);
    return cache;
}

static void session_end(struct fetch_sessions *cache, struct fetch_session *session)
{
    if (session->set.fetch != NULL) {
        fetch_abort(session->set.fetch, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    }
    cache->size -= session->size;
    ASSERT(cache->size >= 0);
    HASH_DEL(cache->by_id, session);
    list_remove(&session->used);
    fetch_set_free(&session->set);
    principal_unref(session->owner);
    mem_free(session);
}

void fetch_sessions_free(struct fetch_sessions *cache)
{
    struct fetch_session *session = NULL;
    struct fetch_session *next = NULL;
    if (cache == NULL) {
        return;
    }
    HASH_ITER(hh, cache->by_id, session, next)
    {
        session_end(cache, session);
    }
    mem_free(cache);
}

int fetch_sessions_count(const struct fetch_sessions *cache)
{
    return (int)HASH_COUNT(cache->by_id);
}

uint64_t fetch_sessions_check_count(const struct fetch_sessions *cache)
{
    return cache->check_count;
}

void fetch_sessions_count_check(struct fetch_sessions *cache)
{
    cache->check_count++;
}

int32_t fetch_session_id(const struct fetch_session *session)
{
    return session->id;
}

static struct fetch_session *find(struct fetch_sessions *cache, int32_t id)
{
    struct fetch_session *session = NULL;
    HASH_FIND_INT(cache->by_id, &id, session);
    return session;
}

static bool may_replicate(const struct request *request)
{
    return api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* Returns the session that the request names, unless it is another client's. Using that session
 * would reveal its topics and could keep a dead follower in the ISR. */
static struct fetch_session *find_own(struct fetch_sessions *cache, const struct request *request)
{
    const struct fetch_request *body = request->body;
    struct fetch_session *session = find(cache, body->session_id);
    bool is_own = session != NULL &&
                  strcmp(session->owner->text, request->context.principal->text) == 0 &&
                  (!session->privileged || may_replicate(request));
    return is_own ? session : NULL;
}

static void touch(struct fetch_sessions *cache, struct fetch_session *session)
{
    session->used_ms = env_now_ms(cache->env);
    list_remove(&session->used);
    list_push(&cache->used, &session->used);
    cache->size -= session->size;
    session->size = fetch_set_count(&session->set);
    cache->size += session->size;
    if (session->set.pulse != NULL) {
        session->set.pulse->last_fetch_ms = session->used_ms;
    }
}

/* Returns true if session `a` should be evicted before session `b`. Consumer sessions are evicted
 * before follower sessions, and sessions with fewer partitions before larger ones. */
static bool has_lower_priority(const struct fetch_session *a, const struct fetch_session *b)
{
    return a->privileged != b->privileged ? b->privileged : a->size < b->size;
}

static void expire_idle_sessions(struct fetch_sessions *cache)
{
    int64_t now = env_now_ms(cache->env);
    if (now - cache->swept_ms < SWEEP_EVERY_MS) {
        return;
    }
    cache->swept_ms = now;
    LIST_FOREACH(node, &cache->used) {
        struct fetch_session *session = CONTAINER_OF(node, struct fetch_session, used);
        if (now - session->used_ms < FOLLOWER_IDLE_MS) {
            break;
        }
        if (session->privileged ||
            (cache->size > PARTITIONS_MAX / 2 && now - session->used_ms > EVICT_AFTER_MS)) {
            session_end(cache, session);
        }
    }
}

static bool reserve_slot(struct fetch_sessions *cache, const struct fetch_session *candidate)
{
    int64_t now = env_now_ms(cache->env);
    struct fetch_session *victim = NULL;
    if (fetch_sessions_count(cache) < cache->slots) {
        return true;
    }
    if (now < cache->rejected_until_ms && !has_lower_priority(&cache->rejected, candidate)) {
        /* A recent search found no session to evict. Do not repeat it yet, because a client without
         * a session asks for one in every Fetch request. */
        return false;
    }
    LIST_FOREACH(node, &cache->used) {
        struct fetch_session *session = CONTAINER_OF(node, struct fetch_session, used);
        if (now - session->used_ms > EVICT_AFTER_MS) {
            session_end(cache, session);
            return true;
        }
        bool evictable = now - session->created_ms > EVICT_AFTER_MS ||
                         (candidate->privileged && !session->privileged);
        if (evictable && (victim == NULL || has_lower_priority(session, victim))) {
            victim = session;
        }
    }
    if (victim == NULL || !has_lower_priority(victim, candidate)) {
        cache->rejected = *candidate;
        cache->rejected_until_ms = now + EVICTION_BACKOFF_MS;
        return false;
    }
    session_end(cache, victim);
    return true;
}

static int32_t new_id(struct fetch_sessions *cache)
{
    int32_t id = 0;
    while (id == 0 || find(cache, id) != NULL) {
        id = (int32_t)(env_random(cache->env) & INT32_MAX);
    }
    return id;
}

static int32_t count_partitions(const struct fetch_request *body)
{
    int64_t count = 0;
    for (int32_t i = 0; i < body->topics.count; i++) {
        count += body->topics.items[i].partitions.count;
    }
    return count < INT32_MAX ? (int32_t)count : INT32_MAX;
}

/* Returns true if the cache can hold the request's partitions. Followers have a higher limit, so
 * that consumers cannot deprive them of sessions. */
static bool can_cache(const struct fetch_sessions *cache, const struct fetch_request *body,
                      bool privileged)
{
    for (int32_t i = 0; i < body->topics.count; i++) {
        if (body->topics.items[i].topic.size > CACHED_NAME_MAX_BYTES) {
            return false; /* No such topic can exist, and each partition would store its name. */
        }
    }
    return cache->size + count_partitions(body) <= (privileged ? 2 : 1) * (int64_t)PARTITIONS_MAX;
}

static struct fetch_set *create_session(struct fetch_sessions *cache, const struct request *request)
{
    const struct fetch_request *body = request->body;
    int32_t replica_id = fetch_replica_id(request);
    struct fetch_session candidate = {.size = count_partitions(body)};
    candidate.privileged = replica_id >= 0 &&
                           image_broker(request->api->image, replica_id) != NULL &&
                           may_replicate(request);
    if (!can_cache(cache, body, candidate.privileged) || !reserve_slot(cache, &candidate)) {
        return NULL;
    }
    struct fetch_session *session = mem_zalloc(sizeof *session);
    session->id = new_id(cache);
    session->epoch = 1;
    session->owner = principal_ref(request->context.principal);
    session->acl_version = authorizer_version(request->api->authorizer);
    session->privileged = candidate.privileged;
    session->created_ms = env_now_ms(cache->env);
    fetch_set_init(&session->set, request->header.api_version >= 13);
    session->set.session = session;
    session->set.pulse = candidate.privileged ? session_clock_new() : NULL;
    list_init(&session->used);
    HASH_ADD_INT(cache->by_id, id, session);
    fetch_set_update(&session->set, body);
    touch(cache, session);
    return &session->set;
}

static int16_t continue_session(struct fetch_sessions *cache, const struct request *request,
                                struct fetch_set **set)
{
    const struct fetch_request *body = request->body;
    struct fetch_session *session = find_own(cache, request);
    if (session == NULL) {
        return KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    }
    if (session->epoch != body->session_epoch) {
        return KAFKA_INVALID_FETCH_SESSION_EPOCH;
    }
    if (session->set.by_id != (request->header.api_version >= 13)) {
        return KAFKA_FETCH_SESSION_TOPIC_ID_ERROR;
    }
    if (session->set.fetch != NULL) {
        fetch_abort(session->set.fetch, KAFKA_INVALID_FETCH_SESSION_EPOCH);
    }
    if (!can_cache(cache, body, session->privileged)) {
        session_end(cache, session);
        return KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    }
    fetch_set_update(&session->set, body);
    fetch_set_forget(&session->set, body, request->api->replicas);
    if (fetch_set_count(&session->set) == 0) {
        session_end(cache, session);
        return KAFKA_NONE;
    }
    uint64_t acl_version = authorizer_version(request->api->authorizer);
    if (session->acl_version != acl_version && !session->privileged) {
        session->acl_version = acl_version;
        fetch_set_recheck_all(&session->set);
    }
    touch(cache, session);
    session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    *set = &session->set;
    return KAFKA_NONE;
}

int16_t fetch_session_resolve(struct request *request, struct fetch_set **set)
{
    const struct fetch_request *body = request->body;
    struct fetch_sessions *cache = request->api->fetch_sessions;
    *set = NULL;
    if (request->header.api_version < 7) {
        return KAFKA_NONE;
    }
    expire_idle_sessions(cache);
    if (body->session_epoch != EPOCH_FULL && body->session_epoch != EPOCH_NONE) {
        return continue_session(cache, request, set);
    }
    struct fetch_session *old = find_own(cache, request);
    if (old != NULL) {
        if (old->set.fetch != NULL) {
            fetch_abort(old->set.fetch, KAFKA_NONE); /* Closing a session is not an error. */
        }
        session_end(cache, old);
    }
    if (body->session_epoch == EPOCH_FULL) {
        *set = create_session(cache, request);
    }
    return KAFKA_NONE;
}
