/* Creates a mirror, and runs its four jobs and its copy from two timers. */
#include "console/features/mirror/copy/mirror_internal.h"

#include "console/client/config/cluster_context.h"

enum {
    TICK_MS = 50,
    TOPIC_INTERVAL_MS = 5000,
    SAMPLE_INTERVAL_MS = 2000,
    /* The last report before a promotion tells later mirrors where the source ended. */
    LAST_REPORTS_INTERVAL_MS = 500,
    URGENT_INTERVAL_MS = 200,
    LISTING_INTERVAL_MIN_MS = 200,
    RESPONSE_BYTES_MAX = 256 << 20 /* A Fetch returns its first batch, however large. */
};

static void run_job(struct mirror *m, struct job *job)
{
    int64_t now_ms = mirror_now_ms(m);
    if (!job->is_running) {
        int64_t pause_ms = job->is_urgent ? URGENT_INTERVAL_MS : job->interval_ms;
        if (job->ended_ms != 0 && now_ms - job->ended_ms < pause_ms) {
            return;
        }
        job->is_running = true;
        job->is_urgent = false;
        job->step = 0;
    }
    while (job->is_running && job->call_count == 0 && now_ms >= job->resume_ms) {
        enum step_result result =
            job->steps[job->step] != NULL ? job->steps[job->step](m) : STEP_END;
        if (result == STEP_NEXT) {
            job->step++;
        } else if (result == STEP_AGAIN) {
            job->resume_ms = now_ms + TICK_MS;
        } else {
            ASSERT(job->call_count == 0);
            job->is_running = false;
            job->ended_ms = now_ms;
            arena_free(&job->arena);
        }
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct mirror *m = timer->data;
    for (enum side side = SOURCE; side < SIDE_COUNT; side++) {
        const struct mirror_cluster *c = &m->clusters[side];
        if (c->needs_listing && c->listings_in_flight == 0 &&
            mirror_now_ms(m) - c->listed_ms >= LISTING_INTERVAL_MIN_MS) {
            mirror_list_topics(m, side, NULL);
        }
    }
    run_job(m, &m->topic_job);
    mirror_copy(m);
    run_job(m, &m->offset_job);
    run_job(m, &m->start_job);
    run_job(m, &m->report_job);
}

static void free_cluster(struct mirror_cluster *c)
{
    admin_client_free(c->records);
    admin_client_free(c->control);
    mem_free(c->brokers);
    mem_free(c->links);
    mem_free(c->failing_requests);
    mem_free(c->failure);
}

static enum err connect_cluster(struct uv_loop_s *loop, const struct target *target, enum side side,
                                struct mirror_cluster *c, struct err_text *text)
{
    struct admin_client **clients[] = {&c->records, &c->control};
    FOR_EACH(client, clients, ARRAY_LENGTH(clients)) {
        RETURN_IF_ERROR(admin_client_new_named(loop, target->bootstrap, target->connection,
                                               MIRROR_CLIENT_ID, *client, text));
        admin_client_set_max_response(**client, RESPONSE_BYTES_MAX);
        if (side == SOURCE) {
            admin_client_set_read_only(**client);
        }
    }
    return ERR_NONE;
}

enum err mirror_new(struct uv_loop_s *loop, const struct mirror_options *options,
                    struct mirror **out, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct mirror_patterns exclusions;
    RETURN_IF_ERROR(
        mirror_selection_parse_exclusions(options->excluded, &arena, &exclusions, text));
    RETURN_IF_ERROR(
        mirror_selection_check_patterns(options->patterns, options->pattern_count, text));
    RETURN_IF_ERROR(mirror_settings_check_overrides(&options->overrides, text));
    struct mirror_cluster clusters[SIDE_COUNT] = {0};
    enum err error = connect_cluster(loop, options->source, SOURCE, &clusters[SOURCE], text);
    if (error == ERR_NONE) {
        error =
            connect_cluster(loop, options->destination, DESTINATION, &clusters[DESTINATION], text);
    }
    if (error != ERR_NONE) {
        free_cluster(&clusters[SOURCE]);
        free_cluster(&clusters[DESTINATION]);
        return error;
    }
    int64_t report_interval_ms =
        options->is_for_promotion ? LAST_REPORTS_INTERVAL_MS : MIRROR_REPORT_INTERVAL_MS;
    struct mirror *m = MEM_NEW(
        struct mirror, .options = *options, .clusters = {clusters[SOURCE], clusters[DESTINATION]},
        .topic_job = {.steps = mirror_topic_steps, .interval_ms = TOPIC_INTERVAL_MS},
        .offset_job = {.steps = mirror_offset_steps, .interval_ms = SAMPLE_INTERVAL_MS},
        .start_job = {.steps = mirror_start_steps, .interval_ms = report_interval_ms},
        .report_job = {.steps = mirror_report_steps, .interval_ms = report_interval_ms},
        .sampler = mirror_sampler_new(), .open_handles = 2);
    FOR_EACH_ITEM(pattern, exclusions) {
        *PUSH_ITEM(&m->exclusion_arena, m->exclusions) =
            arena_strdup(&m->exclusion_arena, *pattern);
    }
    m->run = on_timer;
    list_init(&m->calls);
    uv_timer_init(loop, &m->tick);
    uv_timer_init(loop, &m->wake);
    m->tick.data = m->wake.data = m;
    m->progress.time_ms = mirror_now_ms(m);
    double rate = (double)options->first_copy_rate;
    token_bucket_set_rate(&m->first_copy_bytes, rate, rate / 4, mirror_now_ms(m));
    uv_timer_start(&m->tick, on_timer, 0, TICK_MS);
    *out = m;
    return ERR_NONE;
}

static void on_closed(uv_handle_t *handle)
{
    struct mirror *m = handle->data;
    if (--m->open_handles == 0) {
        mem_free(m);
    }
}

void mirror_free(struct mirror *m)
{
    free_cluster(&m->clusters[SOURCE]);
    free_cluster(&m->clusters[DESTINATION]);
    LIST_FOREACH_ENTRY(call, &m->calls, struct call, node) {
        mirror_call_free(call);
    }
    struct topic *first = m->topics;
    HASH_CLEAR(hh, m->topics);
    HASH_FOREACH(t, first) {
        mirror_topic_free(t);
    }
    mirror_sampler_free(m->sampler);
    arena_free(&m->exclusion_arena);
    arena_free(&m->topic_job.arena);
    arena_free(&m->offset_job.arena);
    arena_free(&m->start_job.arena);
    arena_free(&m->report_job.arena);
    mem_free(m->partitions);
    mem_free(m->offset_failure);
    mem_free(m->report_problem);
    uv_close((uv_handle_t *)&m->tick, on_closed);
    uv_close((uv_handle_t *)&m->wake, on_closed);
}

void mirror_allow_writes(struct mirror *m)
{
    m->may_write = true;
    m->topic_job.is_urgent = m->offset_job.is_urgent = true;
}

bool mirror_is_own_source(const struct mirror *m)
{
    return m->is_own_source;
}

DEFINE_ORDER(compare_topics, struct mirror_topic_status, strcmp(a->name, b->name))

static struct mirror_topic_status describe_topic(const struct topic *t, struct arena *arena)
{
    struct mirror_topic_status out = {t->name,
                                      t->state,
                                      t->sides[SOURCE].partition_count,
                                      t->sides[DESTINATION].replica_count,
                                      .problem = text_or(t->problem, ""),
                                      .notice = text_or(t->held, "")};
    if (t->state == MIRROR_TOPIC_NEW && t->left_out != NULL) {
        out.notice = arena_printf(arena, "settings that are not copied: %s", t->left_out);
    }
    for (size_t i = 0; i < t->partition_count; i++) {
        const struct partition *p = t->partitions[i];
        out.remaining += MIN(mirror_partition_remaining(p), INT64_MAX - out.remaining);
        if (p->stop != NULL && t->state == MIRROR_TOPIC_MIRRORED) {
            out.problem = arena_printf(arena, "partition %d has stopped: %s", p->index, p->stop);
        }
        out.failure = p->failure != NULL ? p->failure : out.failure;
    }
    return out;
}

struct mirror_status mirror_status(const struct mirror *m, struct arena *arena)
{
    struct mirror_status status = {
        .knows_topics = m->knows_topics,
        .is_denied = ARRAY_ANY(c, m->clusters, SIDE_COUNT,
                               c->failure != NULL && admin_client_auth_failed(c->control)),
        .destination_id = admin_client_cluster_id(m->clusters[DESTINATION].control),
        .failure = text_or(m->clusters[SOURCE].failure, text_or(m->clusters[DESTINATION].failure,
                                                                text_or(m->report_problem, ""))),
        .sample = m->sample};
    if (status.failure[0] == '\0') {
        status.failure = text_or(mirror_find_lasting_failure(m), m->start_failure.text);
    }
    status.has_compared =
        ARRAY_ALL(p, m->partitions, m->partition_count,
                  (*p)->has_compared_starts || (*p)->topic->problem != NULL ||
                      !mirror_partition_is_mirrored(*p) ||
                      (*p)->index >= (*p)->topic->sides[DESTINATION].partition_count);
    struct topic_groups groups = mirror_sort_groups(m, arena);
    HASH_FOREACH(t, m->topics) {
        if (t->state != MIRROR_TOPIC_ABSENT) {
            struct mirror_topic_status topic = describe_topic(t, arena);
            topic.findings = mirror_compare_topic(t, &groups, arena);
            status.failure = status.failure[0] == '\0' && topic.failure != NULL
                                 ? arena_printf(arena, "topic %s: %s", t->name, topic.failure)
                                 : status.failure;
            *PUSH_ITEM(arena, status.topics) = topic;
        }
    }
    ARRAY_SORT(status.topics.items, status.topics.count, compare_topics);
    return status;
}
