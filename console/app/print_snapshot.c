#include "console/app/print_snapshot.h"

#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/app/context_monitor.h"
#include "console/model/clock.h"
#include "console/cluster/record_fetcher.h"
#include "console/cluster/admin_client.h"
#include "console/app/playback.h"
#include "console/model/text.h"
#include "console/app/json_output.h"

enum { ONCE_TOPIC_BYTES = 250 };

struct once {
    bool (*enough)(const struct model *m);
    uv_loop_t loop;
    uv_timer_t limit;
    struct poll *poll;
    const struct model *model; /* the newest */
    bool refused;              /* nobody will have us */
    char why[512];             /* why the cluster did not answer, last heard */
};

static void print_csv(const struct model *m, const struct view_target *of, FILE *out)
{
    struct view *v = view_new(of);
    view_show(v, m);
    table_print_csv(&v->table, out);
    view_free(v);
}

static void print_view(const struct model *m, const struct view_target *of, FILE *out)
{
    char safe[TEXT_MAX];
    struct view *v = view_new(of);
    struct cell line = {.style = STYLE_NORMAL};
    view_show(v, m);
    for (int i = 0; v->ops->head != NULL && v->ops->head(v, i, &line); i++) {
        fprintf(out, "%s\n", text_safe(line.text, safe));
        line.text[0] = '\0';
    }
    table_print(&v->table, out);
    view_free(v);
}

static void print_errors(const struct model *m, unsigned parts, FILE *out)
{
    char safe[TEXT_MAX];
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        if ((parts >> i & 1) != 0 && m->parts[i].error != NULL) {
            fprintf(out, "barnabas: %s\n", text_safe(m->parts[i].error, safe));
        }
    }
}

/* What --once prints for a snapshot. */
static void print_model(const struct model *m, const struct view_target *of,
                        enum output_format format, FILE *to)
{
    char safe[TEXT_MAX];
    if (format == FORMAT_JSON && of->messages != NULL) {
        json_print_messages(of->messages, to);
        return;
    }
    if (format == FORMAT_JSON) {
        json_print(m, of, to);
        return;
    }
    if (format == FORMAT_CSV) {
        print_csv(m, of, to);
        return;
    }
    if (of->id == VIEW_OVERVIEW) {
        fprintf(to, "cluster  %s\n",
                m->cluster_id == NULL ? glyph(GLYPH_MISSING) : text_safe(m->cluster_id, safe));
    }
    print_view(m, of, to);
    for (int i = 0; of->id == VIEW_GROUPS && i < m->group_count; i++) {
        struct view_target group = {
            .id = VIEW_GROUP, .group = m->groups[i].group, .broker = MODEL_NO_BROKER};
        fprintf(to, "\ngroup %s\n", text_safe(m->groups[i].group, safe));
        print_view(m, &group, to);
    }
}

static void updated(void *ctx, const struct model *m)
{
    struct once *o = ctx;
    model_unref(o->model);
    o->model = model_ref(m);
}

static void ended(void *ctx, const char *why)
{
    struct once *o = ctx;
    snprintf(o->why, sizeof o->why, "%s", why);
    if (why[0] == '\0' && o->model != NULL && (o->enough == NULL || o->enough(o->model))) {
        uv_stop(&o->loop);
    }
    if (why[0] != '\0' && poll_is_refused(o->poll)) {
        o->refused = true;
        uv_stop(&o->loop);
    }
}

static void on_limit(uv_timer_t *timer)
{
    struct once *o = timer->data;
    uv_stop(&o->loop);
}

static void explain(const struct once *o, const struct options *options, char why[ONCE_WHY_BYTES])
{
    char none[600];
    char safe[TEXT_MAX];
    if (o->refused) {
        snprintf(why, ONCE_WHY_BYTES, "%s", text_safe(o->why, safe));
        return;
    }
    snprintf(none, sizeof none, "no broker at %s answers", options->target.bootstrap);
    snprintf(why, ONCE_WHY_BYTES, "gave up after %g s: %s", (double)options->timeout_ms / 1000.0,
             text_safe(o->why[0] == '\0' ? none : o->why, safe));
}

int once_ask(const struct options *options, struct poll_want *want,
             bool (*enough)(const struct model *m), const struct model **m,
             char why[ONCE_WHY_BYTES])
{
    static const struct poll_events events = {updated, ended};
    struct once o = {.enough = enough};
    struct err_text text;
    uv_loop_init(&o.loop);
    /* A quarter for each stage: what one broker owes must not cost us what the others told. */
    int64_t stage_ms = options->timeout_ms / 4;
    if (poll_new(&o.loop, options->target.bootstrap, options->target.way,
                 stage_ms < POLL_STAGE_MS ? stage_ms : POLL_STAGE_MS, options->timeout_ms, &events,
                 &o, &o.poll, &text) != ERR_NONE) {
        fprintf(stderr, "barnabas: %s\n", text.text);
        poll_want_free(want);
        uv_loop_close(&o.loop);
        return 2;
    }
    uv_timer_init(&o.loop, &o.limit);
    o.limit.data = &o;
    uv_timer_start(&o.limit, on_limit, (uint64_t)options->timeout_ms, 0);
    poll_set_interval(o.poll, POLL_MIN_GAP_MS);
    poll_set_want(o.poll, want);
    uv_run(&o.loop, UV_RUN_DEFAULT);
    poll_free(o.poll);
    uv_close((uv_handle_t *)&o.limit, NULL);
    uv_run(&o.loop, UV_RUN_DEFAULT);
    uv_loop_close(&o.loop);
    explain(&o, options, why);
    *m = o.model;
    return 0;
}

/* The last snapshot of a recording. */
static int once_replay(const struct options *options, const struct model **m)
{
    struct err_text text;
    struct tape *tape = NULL;
    char *folder = rewind_folder();
    char *path = rewind_path(folder, options->replay);
    err_set(&text, "nothing was recorded yet");
    if (path != NULL && tape_open(path, &tape, &text) == ERR_NONE) {
        tape_load(tape, tape_count(tape) - 1, m, &text);
    }
    if (*m == NULL) {
        fprintf(stderr, "barnabas: %s\n", text.text);
    }
    tape_close(tape);
    mem_free(path);
    mem_free(folder);
    return *m == NULL ? 2 : 0;
}

/* ---- of what ------------------------------------------------------------------------------------
 */

/* The words after the screen's name. False with text. `topic` is the target's. */
static bool read_target(const struct options *o, struct view_target *of,
                        char topic[ONCE_TOPIC_BYTES], struct err_text *text)
{
    const char *word = o->word_count > 0 ? o->words[0] : NULL;
    char *end = NULL;
    *of = (struct view_target){.id = o->view, .broker = MODEL_NO_BROKER};
    if (o->view == VIEW_MESSAGES) {
        err_set(text, "--once messages takes TOPIC:PARTITION, then %s", MESSAGES_USAGE);
        of->topic = topic;
        return word != NULL && o->word_count <= 2 &&
               text_partition(word, topic, ONCE_TOPIC_BYTES, &of->partition) &&
               messages_read_from(o->words[1], clock_ms(), &of->from);
    }
    if (o->view == VIEW_GROUP) {
        err_set(text, "--once group takes the group's name");
        of->group = word;
        return o->word_count == 1;
    }
    if (word != NULL && o->view == VIEW_CONFIGS && word[0] >= '0' && word[0] <= '9') {
        long long id = strtoll(word, &end, 10);
        of->broker = *end == '\0' && id <= INT32_MAX ? (int32_t)id : MODEL_NO_BROKER;
    }
    if (of->broker == MODEL_NO_BROKER) {
        of->topic = word;
    }
    err_set(text, "--once %s takes no more words", view_ops_of(o->view)->name);
    return word == NULL ||
           (o->word_count == 1 && (o->view == VIEW_CONFIGS || o->view == VIEW_PARTITIONS));
}

struct reading {
    uv_loop_t loop;
    const struct messages *messages;
};

static void on_messages(void *ctx, const struct messages *m)
{
    struct reading *r = ctx;
    r->messages = messages_ref(m);
    uv_stop(&r->loop);
}

/* From the partition's leader, which the snapshot tells. The caller's reference; NULL with text. */
static const struct messages *read_messages(const struct options *o, const struct model *m,
                                            const struct view_target *of, struct err_text *text)
{
    struct reading r = {.messages = NULL};
    struct asker *asker = NULL;
    struct peek peek = {0};
    const struct model_partition *p = model_find_partition(m, of->topic, of->partition);
    if (p == NULL || p->leader == MODEL_NO_BROKER) {
        err_set(text, "%.249s-%d %s", of->topic, (int)of->partition,
                p == NULL ? "is no partition of this cluster"
                          : "has no leader: nobody can read it");
        return NULL;
    }
    uv_loop_init(&r.loop);
    enum err e = asker_new(&r.loop, o->target.bootstrap, o->target.way, &asker, text);
    ASSERT(e == ERR_NONE); /* the addresses were read just now */
    asker_set_read_only(asker);
    peek_start(&peek, asker, of->topic, of->partition, p->leader, of->from, on_messages, &r);
    uv_run(&r.loop, UV_RUN_DEFAULT);
    asker_free(asker);
    peek_free(&peek);
    uv_run(&r.loop, UV_RUN_DEFAULT);
    uv_loop_close(&r.loop);
    if (r.messages->error != NULL && r.messages->count == 0) {
        err_set(text, "%s", r.messages->error);
        messages_unref(r.messages);
        return NULL;
    }
    return r.messages;
}

/* An empty table would say that all is well with what was named. */
static bool is_there(const struct model *m, const struct view_target *of, struct err_text *text)
{
    const struct model_topic *t = of->topic == NULL ? NULL : model_find_topic(m, of->topic);
    if (of->topic != NULL && (t == NULL || t->error != NULL)) {
        err_set(text, "topic %.249s: %s", of->topic, t == NULL ? "there is none" : t->error);
        return false;
    }
    if (of->group != NULL && model_find_group(m, of->group) == NULL) {
        bool listed = m->parts[MODEL_GROUPS].state == MODEL_READ;
        err_set(text, "group %.255s: %s", of->group,
                listed ? "there is none" : "not all groups could be listed");
        return false;
    }
    if (of->broker != MODEL_NO_BROKER && model_find_broker(m, of->broker) == NULL) {
        err_set(text, "broker %d: there is none", (int)of->broker);
        return false;
    }
    return true;
}

static int print_snapshot(const struct options *o, const struct model *m, struct view_target *of)
{
    struct err_text text;
    bool good = is_there(m, of, &text);
    if (good && of->id == VIEW_MESSAGES) {
        of->messages = read_messages(o, m, of, &text);
        good = of->messages != NULL;
    }
    if (!good) {
        char safe[TEXT_MAX];
        fprintf(stderr, "barnabas: %s\n", text_safe(text.text, safe));
        return 3;
    }
    print_model(m, of, o->format, stdout);
    messages_unref(of->messages);
    return fflush(stdout) == 0 ? 0 : 1;
}

/* ---- every cluster of console.ini ---------------------------------------------------------------
 */

struct round {
    uv_loop_t loop;
    uv_timer_t limit;
    struct contexts *contexts;
};

static void on_contexts(void *ctx)
{
    struct round *r = ctx;
    if (contexts_settled(r->contexts)) {
        uv_stop(&r->loop);
    }
}

static void on_round_limit(uv_timer_t *timer)
{
    struct round *r = timer->data;
    uv_stop(&r->loop);
}

static int print_contexts(const struct options *o)
{
    struct round r;
    uv_loop_init(&r.loop);
    uv_timer_init(&r.loop, &r.limit);
    r.limit.data = &r;
    uv_timer_start(&r.limit, on_round_limit, (uint64_t)o->timeout_ms, 0);
    r.contexts = contexts_new(&r.loop, on_contexts, &r);
    uv_run(&r.loop, UV_RUN_DEFAULT);
    if (o->format == FORMAT_JSON) {
        json_print_contexts(contexts_shown(r.contexts), stdout);
    } else {
        struct view *v = view_new(&(struct view_target){.id = VIEW_CONTEXTS});
        v->contexts = contexts_shown(r.contexts);
        view_reload(v);
        if (o->format == FORMAT_CSV) {
            table_print_csv(&v->table, stdout);
        } else {
            table_print(&v->table, stdout);
        }
        view_free(v);
    }
    contexts_stop(r.contexts);
    uv_close((uv_handle_t *)&r.limit, NULL);
    uv_run(&r.loop, UV_RUN_DEFAULT);
    uv_loop_close(&r.loop);
    contexts_free(r.contexts);
    return fflush(stdout) == 0 ? 0 : 1;
}

int once_run(const struct options *options)
{
    if (options->view == VIEW_CONTEXTS) {
        return print_contexts(options);
    }
    const struct model *m = NULL;
    char why[ONCE_WHY_BYTES];
    char topic[ONCE_TOPIC_BYTES];
    struct view_target of;
    struct err_text text;
    unsigned parts = view_ops_of(options->view)->parts;
    bool good = read_target(options, &of, topic, &text);
    if (good && options->replay != NULL && of.id == VIEW_MESSAGES) {
        err_set(&text, "messages are never recorded");
        good = false;
    }
    if (!good) {
        fprintf(stderr, "barnabas: %s\n", text.text);
        return 2;
    }
    struct poll_want want = {.everything = of.id != VIEW_MESSAGES, .parts = parts};
    want.topic_settings = of.id == VIEW_TOPICS;
    want.broker_settings = of.id == VIEW_MOVES;
    if (of.id == VIEW_CONFIGS && options->word_count > 0) {
        poll_want_add_settings(&want, of.topic, of.broker);
    } else if (of.id == VIEW_CONFIGS) {
        want.broker_settings = true;
    }
    int wrong = options->replay != NULL ? once_replay(options, &m)
                                        : once_ask(options, &want, NULL, &m, why);
    if (wrong != 0) {
        return wrong;
    }
    if (m == NULL) {
        fprintf(stderr, "barnabas: %s\n", why);
        return 3;
    }
    print_errors(m, parts, stderr);
    /* Controllers tell of the quorum alone. */
    bool told = m->parts[MODEL_CLUSTER].read_ms != 0 || of.id == VIEW_QUORUM;
    int status = told ? print_snapshot(options, m, &of) : 3;
    model_unref(m);
    return status;
}
