/* Sets or removes the replication throttle of all brokers; see replication_throttle.h. */

#include "common/wire/kafka_error.h"
#include "console/base/units.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/replication_throttle.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/healing.h"
#include "console/features/partitions/kinds.h"

enum { MIN_RATE = 1000, LOW_RATE = 1000 * 1000 };

/* Returns the requested bytes per second, or 0 to remove the throttle. */
static int64_t rate_of(const struct action_spec *spec)
{
    return *(const int64_t *)spec->data;
}

static enum err set_rate(struct action_spec *spec, const char *word, struct err_text *text)
{
    char size[32];
    size_t length = strlen(word);
    if (strcmp(word, "off") == 0) {
        return ERR_NONE;
    }
    if (text_names_bits(word)) {
        return ERR_FAIL(text, ERR_INVALID, "throttle %.40s: expected " SIZE_IN_BYTES_USAGE, word);
    }
    length -= length > 2 && strcmp(word + length - 2, "/s") == 0 ? 2 : 0;
    snprintf(size, sizeof size, "%.*s", (int)length, word);
    if (length >= sizeof size || !text_parse_size(size, spec->data) || rate_of(spec) < MIN_RATE) {
        err_set(text,
                "throttle %.40s: expected a rate with a unit (1KB or more), such as 20MB, or off",
                word);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

static bool amend(struct action *running, const struct action_spec *spec)
{
    return throttle_request_rate(running, rate_of(spec));
}

/* The moves that operators have requested of the controller carry their own rate. */
static void add_intents(struct action_plan *plan, const struct model *m, int64_t rate)
{
    const struct model_healing *h = model_healing_of(m);
    FOR_EACH(g, h->goals, model_stores_intents(m) ? h->goal_count : 0) {
        if (g->requested && g->moves_running + g->moves_waiting > 0 &&
            intent_own_rate(m, g) != rate) {
            intent_add_request(
                plan, (struct action_healing){HEALING_START, g->trigger, g->broker, .rate = rate});
        }
    }
    if (model_count_healing(m) > 0) {
        PLAN_DETAIL(plan, "healing", "%s moves keep to %s/s",
                    rate > 0 ? "requested moves take this rate; automatic" : "its",
                    TEXT_SIZE(h->max_bytes_per_s));
    }
}

static bool plan_throttle(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, UNUSED struct err_text *text)
{
    bool off = rate_of(spec) == 0;
    action_resource_begin(plan, m->broker_count + m->topic_count + 1);
    plan->volatile_rows = true; /* The partitions that are moving change from poll to poll. */
    text_add(plan->title, "%s",
             off ? "Remove all replication throttles" : "Set a replication throttle");
    PLAN_DETAIL(plan, "rate", "%s%s", off ? "none" : TEXT_SIZE(rate_of(spec)),
                off ? "" : "/s per broker, for both leader and follower traffic");
    if (!off) {
        PLAN_DETAIL(plan, "applies to",
                    "partitions that are being reassigned, now or later, until `barnabas cluster "
                    "throttle off`");
    }
    if (!off && rate_of(spec) < LOW_RATE) {
        PLAN_DETAIL(plan, "warning",
                    "a partition that is written faster than this will never finish moving");
    }
    int throttled = 0;
    if (!throttle_add_brokers(plan, m, rate_of(spec))) {
        return true;
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        throttled += t->throttled;
        if (!off) {
            throttle_change_lists(
                plan, t, &(struct throttle_list_change){.enabled = true, .healing = m->healing});
        } else if (t->throttled) {
            action_resource_row(plan, t->name, "throttled", NULL);
        }
    }
    if (!off && throttled > 0) {
        PLAN_DETAIL(
            plan, "note",
            "the rate also applies to the replicas already listed as throttled in %d topic%s",
            throttled, text_plural(throttled));
    }
    plan->possible = plan->change_count > 0;
    if (!plan->possible) {
        PLAN_NOTHING_TO_DO(plan, "the throttles are already set as requested.");
    }
    add_intents(plan, m, rate_of(spec));
    throttle_warn_down_brokers(plan, m);
    return true;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    if (!action_cluster_fresh(spec, m, since_ms, why) ||
        m->parts[MODEL_CONFIGS].read_ms < since_ms) {
        return false;
    }
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_settings *s = model_find_settings(m, NULL, m->brokers[i].id);
        if (m->brokers[i].alive && (s == NULL || s->read_ms < since_ms)) {
            return false;
        }
    }
    return true;
}

static void add_rate(char out[TEXT_MAX], const char *rate)
{
    if (rate == NULL) {
        text_add(out, "not throttled");
    } else {
        text_add(out, "%s/s", TEXT_SIZE(strtoll(rate, NULL, 10)));
    }
}

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    if (!throttle_row_is_broker(r)) {
        text_add(out, "%s",
                 r->to_text == NULL ? "throttled -> not throttled"
                                    : "throttle the partitions that are moving");
        return;
    }
    text_format(out, "broker %s  ", r->topic);
    if (r->from_text == NULL && r->to_text == NULL) {
        text_add(out, "throttled");
    } else {
        add_rate(out, r->from_text);
    }
    text_add(out, " -> ");
    add_rate(out, r->to_text);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: updated %d broker or topic resource%s.",
             rate_of(&a->spec) == 0 ? "Throttles removed" : "Throttle set", a->plan.change_count,
             text_plural(a->plan.change_count));
}

static const char *error_advice(enum kafka_error code)
{
    if (code == KAFKA_CLUSTER_AUTHORIZATION_FAILED || code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        return "Changing throttles requires the ALTER_CONFIGS permission.";
    }
    return action_resource_advice(code);
}

static void kafka_command(UNUSED const struct action *a, struct bytes *out)
{
    bytes_printf(out, "kafka-reassign-partitions.sh (--throttle sets a throttle, --verify removes "
                      "it), or kafka-configs.sh for each broker and topic");
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool applied = true;
    int brokers = 0;
    int topics = ARRAY_SUM(int, t, m->topics, m->topic_count, t->throttled);
    for (int i = 0; i < m->broker_count; i++) {
        brokers += model_known(throttle_rate_of(m, m->brokers[i].id, THROTTLE_LEADER));
        applied = applied && (!m->brokers[i].alive ||
                              throttle_has_rate(m, m->brokers[i].id, rate_of(&a->spec)));
    }
    text_add(now, "%d broker%s and %d topic%s are throttled", brokers, text_plural(brokers), topics,
             text_plural(topics));
    return applied && (rate_of(&a->spec) > 0 || topics == 0);
}

const struct action_ops action_throttle = {
    .name = "throttle",
    .sharing = SHARES_PLAN,
    .data_size = sizeof(int64_t),
    .arguments = {set_rate},
    .reads.needs = {.parts = 1u << MODEL_SETTINGS, .broker_settings = true},
    .reads.is_fresh = is_fresh,
    .rights.on_cluster = ACL_ALTER_CONFIGS,
    .plan = plan_throttle,
    .amend = amend,
    .preview.row = format_row,
    .preview.kafka_command = kafka_command,
    .send = throttle_send,
    .verify = verify,
    .outcome.state_label = "throttles",
    .outcome.done = format_success,
    .outcome.failed = "Throttle change failed",
    .outcome.unknown =
        "The request may have succeeded and will not be retried. Repeating the command is safe.",
    .outcome.advice = error_advice,
    .replay.irreversible =
        "the old lists of throttled replicas are not kept; set the rate again instead",
};
