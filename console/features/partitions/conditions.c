/* Describes a lasting imbalance of traffic, which prediction/leader_traffic.h detects. */
#include "console/features/partitions/conditions.h"

DEFINE_TEST(is_overloaded, model_broker, b, b->overload_percent > 0);

static void traffic_describe_imbalance(const struct model *m, struct model_cause *out)
{
    const struct model_broker *busiest = m->brokers;
    FOR_EACH(b, m->brokers, m->broker_count) {
        busiest = b->overload_percent > busiest->overload_percent ? b : busiest;
    }
    cause_add_broker(out, busiest->id);
    text_add(out->what, "traffic is uneven");
    text_add(out->symptoms, "broker %d leads %d%% of the bytes", (int)busiest->id,
             (int)busiest->overload_percent);
    out->remedy[0] = '\0';
    cause_propose(out, ADVICE_BALANCE_TRAFFIC, "run",
                  "barnabas cluster balance-leaders --by traffic");
}

/* clang-format off */
const struct health_condition partitions_conditions[] = {
    {.after = MODEL_REASON_NOT_PREFERRED,
        .key = "traffic_uneven", .severity = MODEL_HEALTH_OK,
        .what = "brokers busy",
        .cause = "a broker leads much more traffic than it has to",
        .advice = "run: barnabas cluster balance-leaders --by traffic",
        .view = "brokers", .name = "busy",
        .of_broker = is_overloaded, .describe = traffic_describe_imbalance,
        .no_alert = "The metrics do not tell whether other leaders would help."},
    {},
};
/* clang-format on */
