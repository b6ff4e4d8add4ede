/* The metrics of self-healing, which only the active controller reports. */
#include "broker/controller/healing/healing.h"
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape_internal.h"

void scrape_add_self_healing(struct samples *out, const struct controller *controller)
{
    struct healing_metrics metrics;
    if (!healing_read_metrics(controller, &metrics)) {
        return;
    }
    for (int state = 0; state <= HEALING_UNSUPPORTED; state++) {
        samples_add(out, METRIC_HEALING_STATE,
                    samples_label(out, NULL, "state", healing_state_name(state)),
                    state == (int)metrics.state);
    }
    for (int trigger = 0; trigger < HEALING_TRIGGER_COUNT; trigger++) {
        const struct healing_trigger_metrics *of = &metrics.triggers[trigger];
        const struct labels *labels =
            samples_label(out, NULL, "trigger", healing_trigger_name(trigger));
        for (int state = 0; state <= HEALING_GOAL_DONE; state++) {
            samples_add(out, METRIC_HEALING_GOALS,
                        samples_label(out, labels, "state", healing_goal_state_name(state)),
                        of->goals[state]);
        }
        samples_add(out, METRIC_HEALING_RUNNING, labels, of->moves_running);
        samples_add(out, METRIC_HEALING_WAITING, labels, of->moves_waiting);
        samples_add(out, METRIC_HEALING_BYTES_LEFT, labels, of->bytes_left);
        samples_add(out, METRIC_HEALING_COMPLETED, labels, of->moves_completed_total);
        samples_add(out, METRIC_HEALING_CANCELLED, labels, of->moves_cancelled_total);
        samples_add(out, METRIC_HEALING_BYTES_MOVED, labels, of->bytes_moved_total);
    }
}
