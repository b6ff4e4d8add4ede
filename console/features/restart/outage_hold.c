/* Happy path: the controller checks the mark against all others, and stores it.
 *
 * Where marks are quotas, nothing refuses one, so the console writes its own first, and decides
 * only from a snapshot that shows it. A broker applies the metadata log in order, so that snapshot
 * has every earlier mark too: of two consoles, at least the later one sees the other. A console
 * that finds a conflict removes its mark, and tries again after a random delay.
 *
 * Failure modes: a request without a response may have stored the mark, so the hold removes it in
 * the end. If the console dies, the mark stays until another console takes it over. */
#include "console/features/restart/outage_hold.h"

#include <uv.h>

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/base/operator.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/security.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/prediction/outage_conflicts.h"
#include "console/core/snapshot/healing.h"
#include "console/features/restart/node_watch.h"

enum {
    RENEWALS_PER_SILENCE = 4,
    RENEW_TIMEOUT_MS = 2000, /* The caller does not watch its node meanwhile. */
    RELEASE_TIMEOUT_MS = 60000,
    RELEASE_RETRY_MS = 500,
    BACKOFF_MAX_MS = 2000
};

/* The outcome of one request. */
struct answer {
    enum kafka_error code; /* KAFKA_REQUEST_TIMED_OUT if there was no response. */
    char text[TEXT_MAX];
};

struct outage_hold {
    const struct target *target;
    int64_t request_ms;
    struct change_journal *journal;
    struct admin admin;
    struct arena arena;
    struct planned_outage mark; /* quota_name is not NULL while a quota may exist. */
    bool is_in_controller;      /* The controller may have the mark. */
    bool allows_outage;
    const char *replaced_run_id; /* The run whose mark is being taken over, or NULL. */
    bool knows_evacuation;       /* mark.keeps_evacuation is set. */
    bool was_granted;
    int64_t renewed_ms; /* Monotonic. */
};

static uint32_t random_number(void)
{
    uint32_t number = 0;
    int error = uv_random(NULL, NULL, &number, sizeof number, 0, NULL);
    ASSERT(error == 0);
    return number;
}

const char *outage_hold_new_run_id(struct arena *arena, const char *prefix)
{
    return arena_printf(arena, "%s %08" PRIx32 "%08" PRIx32, prefix, random_number(),
                        random_number());
}

static const char *name_owner(struct arena *arena)
{
    char host[UV_MAXHOSTNAMESIZE];
    size_t size = sizeof host;
    return arena_printf(arena, "%.64s@%.128s", operator_login(TEXT_BUFFER),
                        uv_os_gethostname(host, &size) == 0 ? host : "an unnamed host");
}

struct outage_hold *outage_hold_new(const struct target *target, int64_t request_ms,
                                    struct outage_wish wish)
{
    struct outage_hold *h = mem_zalloc(sizeof *h);
    h->target = target;
    h->request_ms = request_ms;
    h->journal = wish.journal;
    h->allows_outage = wish.allows_outage;
    h->mark = (struct planned_outage){.node = wish.node,
                                      .run_id = arena_strdup(&h->arena, wish.run_id),
                                      .owner = name_owner(&h->arena),
                                      .is_retirement = wish.is_retirement,
                                      .next_nodes =
                                          arena_strdup(&h->arena, text_or(wish.next_nodes, ""))};
    h->admin = admin_open(target, request_ms);
    return h;
}

void outage_hold_free(struct outage_hold *h)
{
    if (h != NULL) {
        admin_close(&h->admin);
        arena_free(&h->arena);
        mem_free(h);
    }
}

static struct admin admin_of(const struct outage_hold *h, struct arena *arena, int64_t timeout_ms)
{
    struct admin admin = h->admin;
    admin.arena = arena;
    admin.timeout_ms = timeout_ms;
    return admin;
}

static struct answer read_answer(struct outage_hold *h, const struct admin_result *result)
{
    struct admin_entry only = admin_entry_at(result, 0);
    struct answer answer = {.code = result->error == ERR_NONE          ? only.code
                                    : result->error == ERR_UNSUPPORTED ? KAFKA_UNSUPPORTED_VERSION
                                                                       : KAFKA_REQUEST_TIMED_OUT};
    text_format(answer.text, "%s",
                only.message[0] != '\0' ? only.message : kafka_error_name(only.code));
    h->renewed_ms = node_watch_now_ms();
    return answer;
}

static struct answer ask_controller(struct outage_hold *h, enum healing_operation operation,
                                    int64_t timeout_ms)
{
    LOCAL_ARENA(arena);
    struct alter_self_healing_request body = {
        .operation = (int8_t)operation,
        .broker_ids = {&h->mark.node, 1},
        .outage = {.run_id = wire_str(h->mark.run_id),
                   .owner = wire_str(h->mark.owner),
                   .is_retirement = h->mark.is_retirement,
                   .keeps_evacuation = h->mark.keeps_evacuation,
                   .allows_outage = h->allows_outage,
                   .takes_over = h->replaced_run_id != NULL}};
    body.outage.next_node_ids.items =
        planned_outage_split_nodes(&arena, h->mark.next_nodes, &body.outage.next_node_ids.count);
    return read_answer(h, admin_alter_self_healing(admin_of(h, &arena, timeout_ms), body));
}

static struct answer alter_quota(struct outage_hold *h, const char *name, bool removes,
                                 int64_t timeout_ms)
{
    int64_t now_s = MAX(clock_ms() / 1000, 1);
    LOCAL_ARENA(arena);
    struct admin_entity entity[] = {{"user", PLANNED_OUTAGE_USER}, {"client-id", name}};
    struct admin_quota quota = {PLANNED_OUTAGE_QUOTA, (double)now_s, removes};
    return read_answer(h, admin_alter_quotas(admin_of(h, &arena, timeout_ms), entity,
                                             ARRAY_LENGTH(entity), &quota, 1));
}

static struct answer remove_own_quota(struct outage_hold *h)
{
    struct answer answer = alter_quota(h, h->mark.quota_name, true, h->request_ms);
    h->mark.quota_name = answer.code == KAFKA_NONE ? NULL : h->mark.quota_name;
    return answer;
}

/* Returns the node's mark of that run, or NULL. `run_id` may be NULL. */
static const struct planned_outage *find_mark(const struct outage_hold *h, const struct model *m,
                                              const char *run_id)
{
    const struct model_planned_outages *all = planned_outages_of(m);
    return ARRAY_FIND(mark, all->items, run_id != NULL ? all->count : 0,
                      mark->node == h->mark.node && str_equal(mark->run_id, run_id));
}

/* Returns a mark of the node that is neither this run's nor to be taken over, or NULL. */
static const struct planned_outage *find_rival(const struct outage_hold *h, const struct model *m)
{
    const struct model_planned_outages *all = planned_outages_of(m);
    const struct planned_outage *replaced = find_mark(h, m, h->replaced_run_id);
    return ARRAY_FIND(mark, all->items, all->count,
                      mark->node == h->mark.node && mark != replaced &&
                          !str_equal(mark->run_id, h->mark.run_id));
}

static void explain_rival(const struct model *m, const struct planned_outage *rival,
                          char why[TEXT_MAX])
{
    text_add(why, "%s", planned_outage_text(m, rival, TEXT_BUFFER));
    if (planned_outage_is_abandoned(rival)) {
        text_add(why, ", whose console is silent; ");
        planned_outage_advise(rival, why);
    }
}

void outage_hold_allow_takeover(struct outage_hold *h, const struct planned_outage *abandoned)
{
    if (h->replaced_run_id == NULL && !str_equal(abandoned->run_id, h->mark.run_id)) {
        h->replaced_run_id = arena_strdup(&h->arena, abandoned->run_id);
        h->mark.keeps_evacuation = abandoned->keeps_evacuation;
        h->knows_evacuation = true;
    }
}

static void adopt_own_mark(struct outage_hold *h, const struct model *m)
{
    const struct planned_outage *own = find_mark(h, m, h->mark.run_id);
    if (own != NULL && !h->knows_evacuation) {
        h->is_in_controller = own->quota_name == NULL;
        h->mark.quota_name = arena_strdup_or_null(&h->arena, own->quota_name);
        h->mark.keeps_evacuation = own->keeps_evacuation;
        h->knows_evacuation = true;
    }
}

bool outage_hold_adopt(struct outage_hold *h, const struct model *m, char why[TEXT_MAX])
{
    const struct planned_outage *rival = find_rival(h, m);
    adopt_own_mark(h, m);
    if (rival != NULL && find_mark(h, m, h->mark.run_id) == NULL) {
        text_add(why, "another operator has taken the node over: ");
        explain_rival(m, rival, why);
        return false;
    }
    return true;
}

static enum hold_result acquire_from_controller(struct outage_hold *h, char why[TEXT_MAX])
{
    struct answer answer = ask_controller(h, HEALING_BEGIN_OUTAGE, h->request_ms);
    bool is_denied = answer.code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    bool is_conflict = answer.code == KAFKA_POLICY_VIOLATION;
    /* The last error means that marks have just become quotas, as the next snapshot will show. */
    h->is_in_controller = !is_conflict && !is_denied && answer.code != KAFKA_UNSUPPORTED_VERSION;
    if (is_denied) {
        text_add(why, "marking the node needs Alter on the cluster");
        return HOLD_FAILED;
    }
    if (answer.code != KAFKA_NONE) {
        text_add(why, "%s%s", is_conflict ? "" : "cannot mark it: ", answer.text);
        return HOLD_WAITING;
    }
    return HOLD_GRANTED;
}

/* A mark that this console cannot keep protects nobody, which --allow-outage accepts. */
static enum hold_result go_without_mark(const struct outage_hold *h, const char *cause,
                                        char why[TEXT_MAX])
{
    if (h->allows_outage) {
        return HOLD_GRANTED;
    }
    text_add(why,
             "%s; to go on without the mark that keeps other restarts out, pass --allow-outage",
             cause);
    return HOLD_FAILED;
}

/* Each attempt has its own name, so a broker that still shows a withdrawn mark grants nothing. */
static enum hold_result write_quota(struct outage_hold *h, char why[TEXT_MAX])
{
    if (h->mark.quota_name == NULL) {
        h->mark.since_ms = MAX(clock_ms(), h->mark.since_ms + 1);
        h->mark.quota_name = planned_outage_encode(&h->mark, &h->arena);
    }
    struct answer answer = alter_quota(h, h->mark.quota_name, false, h->request_ms);
    bool is_denied = answer.code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    if (is_denied || answer.code == KAFKA_UNSUPPORTED_VERSION ||
        answer.code == KAFKA_INVALID_REQUEST || answer.code == KAFKA_POLICY_VIOLATION) {
        h->mark.quota_name = NULL;
        return go_without_mark(
            h,
            is_denied ? "marking the node needs AlterConfigs on the cluster"
                      : TEXT_FORMAT("the cluster refuses the quota that marks the node (%.200s)",
                                    answer.text),
            why);
    }
    text_add(why, "%s%s", answer.code == KAFKA_NONE ? "" : "cannot mark it: ",
             answer.code == KAFKA_NONE ? "the brokers do not show its mark yet" : answer.text);
    return HOLD_WAITING;
}

void outage_hold_withdraw(struct outage_hold *h)
{
    if (h->mark.quota_name != NULL && !h->was_granted) {
        (void)remove_own_quota(h); /* The next call repeats it. */
        uv_sleep(random_number() % BACKOFF_MAX_MS);
    }
}

/* Returns true, and appends the reason, if the mark of another run is in the way. */
static bool has_obstacle(const struct outage_hold *h, const struct model *m, char why[TEXT_MAX])
{
    const struct planned_outage *rival = find_rival(h, m);
    if (rival != NULL) {
        explain_rival(m, rival, why);
        return true;
    }
    struct outage_conflict conflict =
        outage_conflict_find(m, h->mark.node, (struct outage_marks){0});
    if (conflict.exists && !h->allows_outage && h->replaced_run_id == NULL) {
        outage_conflict_explain(m, conflict, why);
        return true;
    }
    return false;
}

static enum hold_result acquire_as_quota(struct outage_hold *h, const struct model *m,
                                         char why[TEXT_MAX])
{
    const struct model_planned_outages *all = planned_outages_of(m);
    const struct planned_outage *replaced = find_mark(h, m, h->replaced_run_id);
    bool is_shown = h->mark.quota_name != NULL &&
                    ARRAY_ANY(mark, all->items, all->count,
                              str_equal(text_or(mark->quota_name, ""), h->mark.quota_name));
    if (all->is_denied) {
        return go_without_mark(h, all->error, why);
    }
    if (all->error != NULL || m->planned_outages == NULL) {
        text_add(why, "%s", text_or(all->error, "the active controller has not responded"));
        return HOLD_WAITING;
    }
    if (!has_obstacle(h, m, why)) {
        if (!is_shown) {
            return write_quota(h, why);
        }
        if (replaced == NULL) {
            return HOLD_GRANTED;
        }
        /* It goes last, so that the node always has a mark. */
        struct answer answer = alter_quota(h, replaced->quota_name, true, h->request_ms);
        text_add(why, "the earlier mark is still there (%s)", answer.text);
        return HOLD_WAITING;
    }
    outage_hold_withdraw(h);
    return HOLD_WAITING;
}

enum hold_result outage_hold_acquire(struct outage_hold *h, const struct model *m,
                                     char why[TEXT_MAX])
{
    const struct planned_outage *rival = find_rival(h, m);
    adopt_own_mark(h, m);
    if (!h->knows_evacuation && rival == NULL) {
        h->mark.keeps_evacuation =
            model_is_in_maintenance(m, h->mark.node) || model_is_evacuated(m, h->mark.node);
        h->knows_evacuation = true;
    }
    enum hold_result result = HOLD_WAITING;
    if (!planned_outages_of(m)->is_kept_by_controller) {
        result = acquire_as_quota(h, m, why);
    } else if (rival != NULL) {
        explain_rival(m, rival, why);
    } else {
        result = acquire_from_controller(h, why);
    }
    if (result == HOLD_GRANTED) {
        h->was_granted = true;
        h->replaced_run_id = NULL;
    }
    return result;
}

void outage_hold_renew(void *hold)
{
    struct outage_hold *h = hold;
    int64_t interval_ms = planned_outage_silence_ms(!h->is_in_controller) / RENEWALS_PER_SILENCE;
    change_journal_keep_alive(h->journal);
    if (node_watch_now_ms() - h->renewed_ms < interval_ms) {
        return;
    }
    if (h->is_in_controller) {
        (void)ask_controller(h, HEALING_RENEW_OUTAGE, RENEW_TIMEOUT_MS);
    }
    if (h->mark.quota_name != NULL) {
        (void)alter_quota(h, h->mark.quota_name, false, RENEW_TIMEOUT_MS);
    }
}

/* A run that upgrades or downgrades the cluster can have its mark in both places. */
static struct answer remove_marks(struct outage_hold *h)
{
    if (h->is_in_controller) {
        struct answer answer = ask_controller(h, HEALING_END_OUTAGE, h->request_ms);
        /* After a downgrade, the controller knows no such request, and ignores the mark. */
        if (answer.code != KAFKA_NONE && answer.code != KAFKA_UNSUPPORTED_VERSION &&
            answer.code != KAFKA_INVALID_REQUEST) {
            return answer;
        }
        h->is_in_controller = false;
    }
    return h->mark.quota_name != NULL ? remove_own_quota(h) : (struct answer){0};
}

bool outage_hold_release(struct outage_hold *h, char why[TEXT_MAX])
{
    int64_t began_ms = node_watch_now_ms();
    struct answer answer = remove_marks(h);
    while (kafka_error_retriable(answer.code) &&
           node_watch_now_ms() - began_ms < RELEASE_TIMEOUT_MS) {
        uv_sleep(RELEASE_RETRY_MS);
        answer = remove_marks(h);
    }
    if (answer.code != KAFKA_NONE) {
        text_add(why, "%scannot remove the node's mark (%s); run `barnabas cluster end-outage %d`",
                 why[0] == '\0' ? "" : "; ", answer.text, (int)h->mark.node);
    }
    return answer.code == KAFKA_NONE;
}
