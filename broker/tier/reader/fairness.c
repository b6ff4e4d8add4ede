/* Decides which stream downloads next, and which blocks make room for it.
 *
 * Principals take turns, then their clients, and then each client's streams. A client downloads
 * only within its share of the cache, but may always have one block. A block that has not been read
 * is evicted only for a client that has little, and only if its holder exceeds its share or has
 * stopped reading. Two clients that keep reading therefore never evict each other's blocks. */
#include "broker/tier/reader/reader_internal.h"

enum {
    ABANDONED_MS = 5000, /* A stream that has not advanced for this long may lose its blocks. */
    STALLED_MS = 1000,
    SAME_REQUEST_MS = 100 /* Calls within this time may belong to one pass of a request. */
};

static void user_init(struct cache_user *user, struct cache_user *parent)
{
    *user = (struct cache_user){.parent = parent};
    list_init(&user->queue);
    list_init(&user->queue_node);
    if (parent != NULL) {
        parent->children++;
    }
}

static void enqueue(struct cache_user *user)
{
    for (; user->parent != NULL && list_empty(&user->queue_node); user = user->parent) {
        list_push(&user->parent->queue, &user->queue_node);
    }
}

static void dequeue(struct cache_user *user)
{
    for (; user->parent != NULL && list_empty(&user->queue); user = user->parent) {
        list_remove(&user->queue_node);
    }
}

struct reader_client *fairness_find_client(const struct remote_reader *reader,
                                           const struct remote_requester *requester, bool searches)
{
    struct reader_client_key key = {requester->id, requester->account, searches};
    return HASH_GET(reader->clients, &key, sizeof key);
}

static struct reader_principal *get_principal(struct remote_reader *reader,
                                              struct memory_account *account)
{
    struct reader_principal *principal = NULL;
    HASH_FIND_PTR(reader->principals, &account, principal);
    if (principal == NULL) {
        principal = mem_zalloc(sizeof *principal);
        principal->account = memory_account_ref(account);
        user_init(&principal->user, &reader->user);
        HASH_ADD_PTR(reader->principals, account, principal);
    }
    return principal;
}

void fairness_attach(struct stream *stream, const struct remote_requester *requester)
{
    struct remote_reader *reader = stream->segment->reader;
    bool searches = stream->timestamp_ms != -1;
    struct reader_client *client = fairness_find_client(reader, requester, searches);
    if (client == NULL) {
        client = mem_zalloc(sizeof *client);
        client->key = (struct reader_client_key){requester->id, requester->account, searches};
        user_init(&client->user, &get_principal(reader, requester->account)->user);
        HASH_ADD(hh, reader->clients, key, sizeof client->key, client);
    }
    user_init(&stream->user, &client->user);
}

void fairness_detach(struct stream *stream)
{
    struct remote_reader *reader = stream->segment->reader;
    struct reader_client *client = stream_client(stream);
    struct reader_principal *principal =
        CONTAINER_OF(client->user.parent, struct reader_principal, user);
    ASSERT(stream->user.charged_bytes == 0 && stream->user.charged_blocks == 0);
    fairness_set_active(stream, false);
    list_remove(&stream->node);
    if (--client->user.children > 0) {
        return;
    }
    HASH_DEL(reader->clients, client);
    mem_free(client);
    if (--principal->user.children == 0) {
        reader->user.children--;
        HASH_DEL(reader->principals, principal);
        memory_account_unref(principal->account);
        mem_free(principal);
    }
}

void fairness_set_active(struct stream *stream, bool is_active)
{
    struct remote_reader *reader = stream->segment->reader;
    list_remove(&stream->node);
    list_push(is_active ? &reader->active_streams : &reader->idle_streams, &stream->node);
    if (is_active) {
        stream->asked_ms = env_now_ms(reader->env);
    }
    if (is_active == stream->is_active) {
        return;
    }
    stream->is_active = is_active;
    for (struct cache_user *user = stream->user.parent; user != NULL; user = user->parent) {
        user->active_children += is_active ? 1 : -1;
        if (user->active_children != (is_active ? 1 : 0)) {
            break;
        }
    }
    fairness_update(stream);
}

void fairness_charge(struct stream *stream, int64_t bytes, int32_t blocks)
{
    for (struct cache_user *user = &stream->user; user != NULL; user = user->parent) {
        user->charged_bytes += bytes;
        user->charged_blocks += blocks;
        ASSERT(user->charged_bytes >= 0 && user->charged_blocks >= 0);
    }
}

int64_t fairness_share_bytes(const struct remote_reader *reader, const struct cache_user *user)
{
    int64_t bytes = reader->limits.cache_bytes;
    for (user = user->parent; user != NULL; user = user->parent) {
        bytes /= MAX(user->active_children, 1);
    }
    return MAX(bytes, 1);
}

void fairness_update(struct stream *stream)
{
    struct remote_reader *reader = stream->segment->reader;
    bool needs_download = stream_need(stream) != NEEDS_NOTHING;
    reader->statistics.queued_reads += needs_download - !list_empty(&stream->user.queue_node);
    if (needs_download) {
        enqueue(&stream->user);
    } else {
        dequeue(&stream->user);
    }
    if (!list_empty(&reader->user.queue)) {
        env_post(reader->env, &reader->dispatch);
    }
}

void fairness_note_miss(struct stream *stream)
{
    struct remote_reader *reader = stream->segment->reader;
    struct reader_client *client = stream_client(stream);
    int64_t now_ms = env_now_ms(reader->env);
    if (client->first_miss_ms <= client->progress_ms + SAME_REQUEST_MS) {
        client->first_miss_ms = now_ms;
    }
    if (client->is_stalled || now_ms - client->first_miss_ms < STALLED_MS) {
        return;
    }
    client->is_stalled = true;
    LIST_FOREACH_ENTRY(other, &reader->active_streams, struct stream, node) {
        if (other->asked_ms >= client->first_miss_ms) {
            break;
        }
        if (stream_client(other) == client) {
            fairness_set_active(other, false);
        }
    }
}

void fairness_note_progress(struct stream *stream)
{
    struct reader_client *client = stream_client(stream);
    client->progress_ms = stream->advanced_ms = env_now_ms(stream->segment->reader->env);
    client->is_stalled = false;
}

bool remote_reader_charge(struct remote_reader *reader, int64_t bytes)
{
    return token_bucket_charge(&reader->quota, (double)bytes, env_now_ms(reader->env)) == 0;
}

static bool has_quota(struct remote_reader *reader)
{
    int32_t wait_ms = token_bucket_charge(&reader->quota, 0, env_now_ms(reader->env));
    if (wait_ms > 0) {
        env_timer_after(reader->env, &reader->quota_timer, wait_ms);
    }
    return wait_ms == 0;
}

/* Returns true if `block` may be evicted for `client`, because `full` has no room. */
static bool may_evict(const struct remote_reader *reader, const struct block *block,
                      const struct reader_client *client, const struct cache_user *full)
{
    const struct stream *stream = block->stream;
    const struct cache_user *holder = stream->user.parent;
    if (full == &client->user || holder == &client->user) {
        return holder == &client->user && client->is_stalled && !stream->is_active;
    }
    if (holder->parent != client->user.parent) {
        if (full != &reader->user) {
            return false;
        }
        if (holder->parent->charged_bytes - block->memory_bytes >=
            fairness_share_bytes(reader, holder->parent)) {
            return true;
        }
    }
    return (block->state == BLOCK_UNREAD &&
            env_now_ms(reader->env) - stream->advanced_ms >= ABANDONED_MS) ||
           (holder->charged_blocks > 1 &&
            holder->charged_bytes > fairness_share_bytes(reader, holder));
}

/* Evicts the newest block that may go, since its client would read it last. */
static bool evict_one(struct remote_reader *reader, const struct reader_client *client,
                      const struct cache_user *full)
{
    for (struct list *node = reader->charged_blocks.prev; node != &reader->charged_blocks;
         node = node->prev) {
        struct block *block = CONTAINER_OF(node, struct block, cache_node);
        if (may_evict(reader, block, client, full)) {
            stream_drop_from(block);
            return true;
        }
    }
    return false;
}

/* Makes room for the stream's next block. Returns NULL, or the user whose streams must wait. */
static const struct cache_user *make_room(struct remote_reader *reader, struct stream *stream)
{
    const struct reader_client *client = stream_client(stream);
    int64_t share_bytes = fairness_share_bytes(reader, &client->user);
    int64_t bytes = stream_next_block_bytes(stream);
    while (client->user.charged_blocks > 0 && client->user.charged_bytes + bytes > share_bytes) {
        if (!client->is_stalled || !evict_one(reader, client, &client->user)) {
            return &client->user;
        }
    }
    for (const struct cache_user *user = client->user.parent; user != NULL; user = user->parent) {
        while (user->charged_bytes >= fairness_share_bytes(reader, user)) {
            if (client->user.charged_bytes > share_bytes / 4 && !client->is_stalled) {
                return &client->user;
            }
            if (!evict_one(reader, client, user)) {
                return user;
            }
        }
    }
    while (!list_empty(&reader->read_blocks) &&
           reader->user.charged_bytes + reader->read_block_bytes + bytes >
               reader->limits.cache_bytes) {
        stream_evict_read_block(CONTAINER_OF(reader->read_blocks.next, struct block, cache_node));
    }
    return NULL;
}

static bool is_downloading_for(const struct remote_reader *reader, const struct cache_user *client)
{
    return LIST_FIND(download, &reader->tasks, const struct download, task.node,
                     download->client == client) != NULL;
}

/* Starts the stream's next download. Returns NULL, or the user whose streams must wait. */
static const struct cache_user *start_download(struct remote_reader *reader, struct stream *stream)
{
    const struct cache_user *client = stream->user.parent;
    const struct cache_user *blocked = NULL;
    /* The last thread is for another client, in case this one's objects are slow. */
    if ((reader->running_downloads + 1 == reader->limits.threads &&
         is_downloading_for(reader, client)) ||
        (stream_uses_quota(stream) && !has_quota(reader))) {
        return client;
    }
    switch (stream_need(stream)) {
    case NEEDS_INDEXES:
        segment_cache_load_indexes(stream);
        break;
    case NEEDS_ABORTED:
        segment_cache_load_aborted(stream);
        break;
    case NEEDS_BLOCK:
        blocked = make_room(reader, stream);
        if (blocked == NULL) {
            stream_download_block(stream);
        }
        break;
    case NEEDS_NOTHING: /* Another stream has begun the same load, or the share has shrunk. */
        break;
    }
    return blocked;
}

/* Moves the stream and its ancestors to the back of their queues. */
static void end_turn(struct stream *stream)
{
    for (struct cache_user *user = &stream->user; user->parent != NULL; user = user->parent) {
        list_remove(&user->queue_node);
        list_push(&user->parent->queue, &user->queue_node);
    }
    fairness_update(stream);
}

static struct cache_user *queued_user(struct list *node)
{
    return CONTAINER_OF(node, struct cache_user, queue_node);
}

/* Gives one stream its turn. Returns false if all must wait. An eviction may change the queues, but
 * the blocked stream and its ancestors stay in theirs. */
static bool dispatch_one(struct remote_reader *reader)
{
    const struct list *principals = &reader->user.queue;
    for (struct list *p = principals->next; p != principals; p = p->next) {
        const struct cache_user *principal = queued_user(p);
        for (struct list *c = principal->queue.next; c != &principal->queue; c = c->next) {
            struct stream *stream =
                CONTAINER_OF(queued_user(queued_user(c)->queue.next), struct stream, user);
            const struct cache_user *blocked = start_download(reader, stream);
            if (blocked == NULL) {
                end_turn(stream);
                return true;
            }
            if (blocked == &reader->user) {
                return false;
            }
            if (blocked == principal) {
                break;
            }
        }
    }
    return false;
}

static void on_dispatch(struct env_post *post)
{
    struct remote_reader *reader = CONTAINER_OF(post, struct remote_reader, dispatch);
    while (reader->running_downloads < reader->limits.threads && dispatch_one(reader)) {
    }
    env_post_cancel(reader->env, post);
}

static void on_quota(struct env_timer *timer)
{
    on_dispatch(&CONTAINER_OF(timer, struct remote_reader, quota_timer)->dispatch);
}

void fairness_init(struct remote_reader *reader)
{
    user_init(&reader->user, NULL);
    env_post_init(&reader->dispatch, on_dispatch);
    reader->quota_timer.fire = on_quota;
}
