#include "broker/metrics/loop_profile.h"

#include "common/wire/message_keys.h"

enum {
    TABLE_ENTRIES = 4096,
    /* An operation is a request, a written batch, or this many bytes. */
    OPERATION_BYTES = 32 << 10,
    /* About twice the CPU time that an operation takes between turns, with TLS on the loop. */
    MAX_OPERATION_US = 25,
    TYPICAL_OPERATION_US = 5
};

struct work {
    int64_t turns_us;
    int64_t operations;
    int64_t requests;
    int64_t batches; /* Of producers. */
    int64_t bytes;
};

/* The requests of one client to one API. */
struct client_work {
    struct heavy_hitter base;
    struct client_ref client;
    int16_t api_key;
    struct work work;
};

struct topic_work {
    struct heavy_hitter base;
    struct uuid topic_id;
    struct work work; /* Of clients, and of this node as a follower. */
    struct work replication;
};

struct loop_profile {
    uint64_t seed;
    uint64_t random_state;
    struct heavy_hitters clients; /* Of struct client_work. */
    struct heavy_hitters topics;  /* Of struct topic_work. */
    /* These four add up to all the work, including that without an entry. */
    struct work of_clients;
    struct work logins;
    struct work replication; /* The fetches of followers. */
    struct work copies;      /* This node's appends as a follower. */
    struct work replication_with_topic;
};

struct loop_profile *loop_profile_new(uint64_t seed)
{
    enum { SETS = TABLE_ENTRIES / HEAVY_HITTER_WAYS };
    return MEM_NEW(struct loop_profile, .seed = seed,
                   .clients = {.set_count = SETS, .entry_bytes = sizeof(struct client_work)},
                   .topics = {.set_count = SETS, .entry_bytes = sizeof(struct topic_work)});
}

void loop_profile_free(struct loop_profile *profile)
{
    if (profile != NULL) {
        heavy_hitters_free(&profile->clients);
        heavy_hitters_free(&profile->topics);
        mem_free(profile);
    }
}

static uint64_t hash_word(const struct loop_profile *profile, uint64_t word)
{
    return heavy_hitters_extend_hash(profile->seed, word);
}

/* Reservoir sampling. After n partitions, the choice survives up to the m-th with the probability
 * n / m, so one random number gives the next replacement, and the others cost one comparison. */
void loop_profile_offer_topic(struct loop_profile *profile, struct loop_topic_choice *choice,
                              const struct uuid *topic_id)
{
    enum { RANGE = 1 << 20 };
    if (++choice->partition_count >= choice->next_chosen) {
        int64_t random = 1 + (int64_t)(hash_word(profile, ++profile->random_state) % RANGE);
        choice->next_chosen = choice->partition_count * RANGE / random + 1;
        choice->topic_id = *topic_id;
    }
}

static void add_work(struct work *to, const struct work *from)
{
    to->turns_us += from->turns_us;
    to->operations += from->operations;
    to->requests += from->requests;
    to->batches += from->batches;
    to->bytes += from->bytes;
}

/* Adds to the weight of `key`, and returns its entry or NULL. A profile is too short to decay. */
static void *weigh(struct heavy_hitters *table, uint64_t key, const struct work *work)
{
    int64_t weight = work->turns_us + work->operations * TYPICAL_OPERATION_US;
    struct heavy_hitter *entry = heavy_hitters_get(table, key, key, 0);
    if (entry != NULL) {
        heavy_hitter_add(entry, weight, 0);
    } else {
        heavy_hitters_vote(table, key, weight, 0);
    }
    return entry;
}

static void add_to_topic(struct loop_profile *profile, const struct uuid *topic_id,
                         const struct work *work, bool is_replication)
{
    uint64_t words[2];
    memcpy(words, topic_id, sizeof words);
    uint64_t key = heavy_hitters_extend_hash(hash_word(profile, words[0]), words[1]);
    struct topic_work *topic = weigh(&profile->topics, key, work);
    if (topic != NULL) {
        topic->topic_id = *topic_id;
        add_work(is_replication ? &topic->replication : &topic->work, work);
    }
}

static void add_to_client(struct loop_profile *profile, const struct loop_request *request,
                          const struct work *work)
{
    uint64_t key = hash_word(profile, (uint64_t)request->client.entry_id);
    key = heavy_hitters_extend_hash(key, (uint64_t)request->api_key);
    struct client_work *client = weigh(&profile->clients, key, work);
    if (client != NULL) {
        client->client = request->client;
        client->api_key = request->api_key;
        add_work(&client->work, work);
    }
    add_work(&profile->of_clients, work);
}

void loop_profile_add_request(struct loop_profile *profile, const struct loop_request *request)
{
    int64_t batches = request->api_key == WIRE_PRODUCE ? request->topic.partition_count : 0;
    struct work work = {.turns_us = request->turns_us,
                        .operations = 1 + batches + request->bytes / OPERATION_BYTES,
                        .requests = 1,
                        .batches = batches,
                        .bytes = request->bytes};
    bool has_topic = request->topic.partition_count > 0;
    if (has_topic) {
        add_to_topic(profile, &request->topic.topic_id, &work, request->is_follower_fetch);
    }
    if (request->is_follower_fetch) {
        add_work(&profile->replication, &work);
        add_work(&profile->replication_with_topic, has_topic ? &work : &(struct work){0});
    } else if (request->client.entry == NULL) {
        add_work(&profile->logins, &work);
    } else {
        add_to_client(profile, request, &work);
    }
}

void loop_profile_add_copy(struct loop_profile *profile, const struct uuid *topic_id, int64_t bytes)
{
    if (profile != NULL && bytes > 0) {
        /* The copy is both fetched and written, like a request with one batch. */
        struct work work = {.operations = 2 + bytes / OPERATION_BYTES};
        add_to_topic(profile, topic_id, &work, false);
        add_work(&profile->copies, &work);
    }
}

/* The prices that turn counts into time. */
struct division {
    struct loop_times period;
    double operation_us;
    /* A follower also sends fetches that return no partition, such as acknowledgements. Each topic
     * bears a part of them, so its measured replication is multiplied by this. */
    double replication_factor;
    double batch_replication_us;
    struct loop_shares *out;
};

static double time_of(const struct division *d, const struct work *work)
{
    return (double)work->turns_us + (double)work->operations * d->operation_us;
}

static double ratio(double dividend, double divisor)
{
    return divisor > 0 ? dividend / divisor : 0;
}

static void set_prices(struct division *d, const struct loop_profile *profile,
                       const struct work *all, int64_t background_us)
{
    int64_t busy_us = loop_busy_us(d->period);
    int64_t between_turns_us = MAX(busy_us - all->turns_us - background_us, 0);
    double max_us = MAX_OPERATION_US * ratio((double)busy_us, (double)d->period.cpu_us);
    d->operation_us = MIN(ratio((double)between_turns_us, (double)all->operations), max_us);
    d->replication_factor =
        ratio(time_of(d, &profile->replication), time_of(d, &profile->replication_with_topic));
    /* No producer pays for the replication of a topic that only a coordinator writes. */
    double of_producers_us = 0;
    uint32_t position = 0;
    for (const struct heavy_hitter *entry;
         (entry = heavy_hitters_next(&profile->topics, &position)) != NULL;) {
        const struct topic_work *topic = (const struct topic_work *)entry;
        of_producers_us += topic->work.batches > 0 ? time_of(d, &topic->replication) : 0;
    }
    d->batch_replication_us =
        ratio(of_producers_us * d->replication_factor, (double)profile->of_clients.batches);
}

static int percent_of(const struct division *d, double time_us)
{
    return loop_percent((int64_t)time_us, loop_busy_us(d->period));
}

/* Returns a new share at its place in the result, or NULL if it is too small. */
static struct loop_share *add_share(const struct division *d, enum loop_share_kind kind,
                                    double time_us)
{
    struct loop_shares *out = d->out;
    int percent = percent_of(d, time_us);
    int at = ARRAY_SUM(int, share, out->items, out->count, share->percent >= percent);
    if (percent < LOOP_SHARE_MIN_PERCENT || at == LOOP_MAX_SHARES) {
        return NULL;
    }
    out->count = MIN(out->count + 1, LOOP_MAX_SHARES);
    memmove(out->items + at + 1, out->items + at,
            (size_t)(out->count - 1 - at) * sizeof *out->items);
    out->items[at] = (struct loop_share){.kind = kind, .percent = percent};
    return &out->items[at];
}

static void add_topic_shares(const struct division *d, const struct loop_profile *profile)
{
    uint32_t position = 0;
    for (const struct heavy_hitter *entry;
         (entry = heavy_hitters_next(&profile->topics, &position)) != NULL;) {
        const struct topic_work *topic = (const struct topic_work *)entry;
        struct loop_share *share = add_share(
            d, LOOP_SHARE_TOPIC,
            time_of(d, &topic->work) + time_of(d, &topic->replication) * d->replication_factor);
        if (share != NULL) {
            share->topic_id = topic->topic_id;
        }
    }
}

/* Clients of one API. */
struct client_group {
    const struct client_work *heaviest;
    int32_t count;
    bool has_several_ids;
    bool has_several_users;
    struct work work;
};

static double client_time_of(const struct division *d, const struct work *work)
{
    return time_of(d, work) + (double)work->batches * d->batch_replication_us;
}

static void merge_groups(struct client_group *to, const struct client_group *from)
{
    if (to->count == 0 || from->heaviest->base.weight > to->heaviest->base.weight) {
        to->heaviest = from->heaviest;
    }
    to->has_several_ids |= from->has_several_ids;
    to->count += from->count;
    add_work(&to->work, &from->work);
}

static void add_client_share(const struct division *d, const struct client_group *group)
{
    const struct work *work = &group->work;
    struct loop_share *share =
        add_share(d, group->has_several_ids ? LOOP_SHARE_CLIENT_IDS : LOOP_SHARE_CLIENT,
                  client_time_of(d, work));
    if (share == NULL) {
        return;
    }
    const struct client_entry *client = group->heaviest->client.entry;
    int64_t count = work->batches > 0 ? work->batches : work->requests;
    share->api_key = group->heaviest->api_key;
    share->is_node = client->is_node;
    share->client_count = group->count;
    share->per_second = count * 1000000 / MAX(d->period.elapsed_us, 1);
    share->mean_bytes = work->bytes / count;
    memcpy(share->client_id, client->client_id, sizeof share->client_id);
    if (!group->has_several_users) {
        memcpy(share->user, client->user, sizeof share->user);
        memcpy(share->host, client->host, sizeof share->host);
    }
}

/* Names a user's light ids, or else adds them to those of the other light users. A client's share
 * is that of one user, client id and API, on all hosts. An id is light if it has less than 10 % of
 * the busy time, and a user if its light ids together have less than 5 %. */
static void add_light_ids(const struct division *d, const struct client_group *light_ids,
                          struct client_group *light_users)
{
    if (percent_of(d, client_time_of(d, &light_ids->work)) >= LOOP_SHARE_MIN_PERCENT) {
        add_client_share(d, light_ids);
    } else if (light_ids->count > 0) {
        light_users->has_several_users |= light_users->count > 0;
        light_users->has_several_ids |= light_users->count > 0;
        merge_groups(light_users, light_ids);
    }
}

static int compare_users(const struct client_work *a, const struct client_work *b)
{
    return a->api_key != b->api_key ? a->api_key - b->api_key
                                    : strcmp(a->client.entry->user, b->client.entry->user);
}

static int compare_clients(const void *left, const void *right)
{
    const struct client_work *a = *(const struct client_work *const *)left;
    const struct client_work *b = *(const struct client_work *const *)right;
    int order = compare_users(a, b);
    return order != 0 ? order : strcmp(a->client.entry->client_id, b->client.entry->client_id);
}

/* An application may be one client, one client id on many hosts, or many client ids. So the hosts
 * of an id are always added up, and so are all ids of a user that are too light to be named. Users
 * that are still too light are added up for each API. */
static void add_client_shares(const struct division *d, const struct loop_profile *profile)
{
    AUTO_FREE const struct client_work **sorted =
        mem_array(TABLE_ENTRIES, sizeof(const struct client_work *));
    size_t count = 0;
    uint32_t position = 0;
    for (const struct heavy_hitter *entry;
         (entry = heavy_hitters_next(&profile->clients, &position)) != NULL;) {
        const struct client_work *client = (const struct client_work *)entry;
        if (client_is_listed(&client->client)) {
            sorted[count++] = client;
        }
    }
    qsort(sorted, count, sizeof(const struct client_work *), compare_clients);
    struct client_group same_id = {0};
    struct client_group light_ids = {0};
    struct client_group light_users = {0};
    for (size_t i = 0; i < count; i++) {
        bool is_last = i + 1 == count;
        merge_groups(&same_id,
                     &(struct client_group){sorted[i], 1, sorted[i]->client.entry->is_shared,
                                            .work = sorted[i]->work});
        if (!is_last && compare_clients(&sorted[i], &sorted[i + 1]) == 0) {
            continue;
        }
        if (percent_of(d, client_time_of(d, &same_id.work)) >= 2 * LOOP_SHARE_MIN_PERCENT) {
            add_client_share(d, &same_id);
        } else {
            light_ids.has_several_ids |= light_ids.count > 0;
            merge_groups(&light_ids, &same_id);
        }
        same_id = (struct client_group){0};
        if (is_last || compare_users(sorted[i], sorted[i + 1]) != 0) {
            add_light_ids(d, &light_ids, &light_users);
            light_ids = (struct client_group){0};
        }
        if (is_last || sorted[i]->api_key != sorted[i + 1]->api_key) {
            add_client_share(d, &light_users);
            light_users = (struct client_group){0};
        }
    }
}

/* The shares are parts of the busy time in the last five seconds. Clients and topics are two views
 * of the same time, so their shares do not add up. Shares below 5 % are omitted. */
void loop_profile_divide(const struct loop_profile *profile, struct loop_times period,
                         int64_t background_us, struct loop_shares *out)
{
    struct division d = {.period = period, .out = out};
    struct work all = profile->of_clients;
    add_work(&all, &profile->logins);
    add_work(&all, &profile->replication);
    add_work(&all, &profile->copies);
    set_prices(&d, profile, &all, background_us);
    out->count = 0;
    add_client_shares(&d, profile);
    add_topic_shares(&d, profile);
    double of_producers_us = (double)profile->of_clients.batches * d.batch_replication_us;
    (void)add_share(&d, LOOP_SHARE_FOLLOWERS, time_of(&d, &profile->replication) - of_producers_us);
    (void)add_share(&d, LOOP_SHARE_COPYING, time_of(&d, &profile->copies));
    (void)add_share(&d, LOOP_SHARE_LOGINS, time_of(&d, &profile->logins));
    (void)add_share(&d, LOOP_SHARE_OTHER, (double)loop_busy_us(period) - time_of(&d, &all));
}
