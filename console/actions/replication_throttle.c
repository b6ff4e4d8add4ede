/* Sets or removes replication throttles (KIP-73).
 *
 * A throttle consists of a rate on every broker and a wildcard throttled-replicas list on every
 * topic. A throttle left over from a reassignment slows the recovery of lagging followers. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/action_type_interface.h"

enum err action_spec_throttle(struct action_spec *spec, const char *word, struct err_text *text)
{
    static const struct {
        const char *unit;
        int64_t bytes;
    } units[] = {{"", 1}, {"KB", 1 << 10}, {"MB", 1 << 20}, {"GB", 1 << 30}};
    char *end = NULL;
    long long n = strtoll(word, &end, 10);
    *spec = (struct action_spec){
        .id = ACTION_THROTTLE, .partition = -1, .broker = MODEL_NO_BROKER, .offset = 0};
    if (strcmp(word, "off") == 0) {
        return ERR_NONE;
    }
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (word[0] > '0' && word[0] <= '9' && strcmp(end, units[i].unit) == 0 && n > 0 &&
            n <= INT64_MAX / units[i].bytes) {
            spec->offset = n * units[i].bytes;
            return ERR_NONE;
        }
    }
    err_set(text, "expected a throttle rate in bytes per second, such as 20MB, or \"off\"");
    return ERR_INVALID;
}

/* Returns the broker's throttle rate, or NULL. Apache Kafka lists this config only if it is set. */
static const char *rate_of(const struct model_settings *s)
{
    const struct model_setting *now =
        s == NULL ? NULL : model_find_setting(s, "leader.replication.throttled.rate");
    return now == NULL || !now->set ? NULL : now->value;
}

static void add_row(struct action_plan *plan, const char *name, bool broker, const char *from,
                    const char *to)
{
    if (from == to || (from != NULL && to != NULL && strcmp(from, to) == 0)) {
        return;
    }
    action_resource_row(plan, name, from, to)->end = broker;
}

/* Plans setting the throttle rate of every live broker to `to` (NULL removes the throttle). Returns
 * false if some broker's current configs have not been fetched. */
static bool add_brokers(struct action_plan *plan, const struct model *m, const char *to)
{
    for (int i = 0; i < m->broker_count; i++) {
        char id[16];
        char resource[32];
        const struct model_settings *s = model_find_settings(m, NULL, m->brokers[i].id);
        if (!m->brokers[i].alive) {
            continue;
        }
        snprintf(id, sizeof id, "%d", (int)m->brokers[i].id);
        if (s == NULL || s->read_ms == 0) {
            snprintf(resource, sizeof resource, "broker %s", id);
            action_await_settings(plan, s, resource);
            return false;
        }
        add_row(plan, id, true, rate_of(s), to);
    }
    return true;
}

/* Warns that brokers that are down will keep their old throttle rate, because a broker config
 * change must be sent to that broker. */
static void warn_down_brokers(struct action_plan *plan, const struct model *m)
{
    int count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        if (!m->brokers[i].alive) {
            text_add(plan->notice, "%s%d",
                     count++ > 0 ? ","
                     : plan->notice[0] == '\0'
                         ? "Brokers that are down keep their current throttle: "
                         : " Brokers that are down keep their current throttle: ",
                     (int)m->brokers[i].id);
        }
    }
    text_add(plan->notice, "%s", count > 0 ? "." : "");
}

static bool plan_throttle(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, const struct action_plan *previewed,
                          struct err_text *text)
{
    char rate[32];
    char size[TEXT_MAX];
    bool off = spec->offset == 0;
    (void)previewed;
    (void)text;
    snprintf(rate, sizeof rate, "%" PRId64, spec->offset);
    action_resource_begin(plan, m->broker_count + m->topic_count + 1);
    text_add(plan->title, "%s",
             off ? "Remove all replication throttles" : "Set a replication throttle");
    text_add(action_add_detail(plan, "rate"), "%s%s", off ? "none" : text_size(spec->offset, size),
             off ? "" : "/s per broker, for both leader and follower traffic");
    if (!off) {
        text_add(
            action_add_detail(plan, "note"),
            "a throttle also slows follower recovery; run `throttle off` after the reassignment");
    }
    bool read = add_brokers(plan, m, off ? NULL : rate);
    for (int i = 0; read && i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        add_row(plan, t->name, false, t->throttled ? "*" : NULL, off ? NULL : "*");
    }
    plan->possible = read && plan->change_count > 0;
    plan->already_applied = read && plan->change_count == 0;
    text_add(plan->notice, "%s",
             plan->already_applied ? "Nothing to do: the throttles are already set as requested."
                                   : "");
    if (read) {
        warn_down_brokers(plan, m);
    }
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

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    text_add(out, "%s: %s -> %s", r->end != 0 ? "broker" : "topic",
             r->from_text == NULL ? "not throttled" : r->from_text,
             r->to_text == NULL ? "not throttled" : r->to_text);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: updated %d broker or topic resource%s.",
             a->spec.offset == 0 ? "Throttles removed" : "Throttle set", a->plan.change_count,
             action_plural(a->plan.change_count));
}

static const char *error_advice(int16_t code)
{
    if (code == KAFKA_CLUSTER_AUTHORIZATION_FAILED || code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        return "Changing throttles requires the ALTER_CONFIGS permission.";
    }
    return action_resource_advice(code);
}

static const char unknown_advice[] =
    "The request may have succeeded and will not be retried. Repeating the command is safe.";

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int brokers = 0;
    int topics = 0;
    for (int i = 0; i < m->broker_count; i++) {
        brokers += rate_of(model_find_settings(m, NULL, m->brokers[i].id)) != NULL;
    }
    for (int i = 0; i < m->topic_count; i++) {
        topics += m->topics[i].throttled;
    }
    text_add(now, "%d broker%s and %d topic%s are throttled", brokers, action_plural(brokers),
             topics, action_plural(topics));
    return a->spec.offset == 0 ? brokers + topics == 0 : brokers > 0 && topics == m->topic_count;
}

const struct action_ops action_throttle = {
    .name = "throttle",
    .plan = plan_throttle,
    .is_fresh = is_fresh,
    .confirm_hint = "y: apply",
    .failed = "Throttle change failed",
    .api = "IncrementalAlterConfigs",
    .state_label = "throttles",
    .row = format_row,
    .done = format_success,
    .unknown = unknown_advice,
    .advice = error_advice,
    .verify = verify,
};
