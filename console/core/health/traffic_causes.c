/* Describes a lasting imbalance of traffic, which prediction/leader_traffic.h detects. */
#include "console/core/health/condition_causes.h"

void traffic_describe_imbalance(const struct model *m, struct model_cause *out)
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
