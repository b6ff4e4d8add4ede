#include "broker/controller/brokers/evidence.h"

#include "broker/controller/controller.h"

void evidence_add(struct evidence *evidence, struct fault_report report)
{
    *MEM_PUSH(evidence->reports, evidence->report_count, evidence->report_capacity) = report;
}

bool evidence_withdraw(struct evidence *evidence, int32_t reporter)
{
    size_t count = evidence->report_count;
    evidence->report_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (evidence->reports[i].reporter != reporter) {
            evidence->reports[evidence->report_count++] = evidence->reports[i];
        }
    }
    return evidence->report_count < count;
}

/* Brokers that fail together time out within one interval of each other. When the first does, the
 * others have therefore used more than half of their timeout. */
static bool is_silent(const struct evidence *evidence, const struct evidence_observer *observer)
{
    if (evidence == NULL ||
        (evidence->is_heard ? !evidence->connected : observer->follows_outage)) {
        return true;
    }
    int64_t age_ms = observer->now_ms - evidence->last_heartbeat_ms;
    if (evidence->ping_timeout_ms > 0 && age_ms > CONTROLLER_PING_INTERVAL_MS &&
        observer->now_ms - evidence->last_ping_ms > observer->unresponsive_timeout_ms / 2) {
        return true;
    }
    return 2 * (age_ms - evidence->stalled_ms) >= observer->session_timeout_ms;
}

static bool is_in_scope(const struct fault_report *report, struct evidence_scope scope)
{
    if (report->kind == FAULT_HUNG_DIRECTORY) {
        return scope.directory == NULL || uuid_equal(&report->directory, scope.directory);
    }
    return report->kind != FAULT_BROKEN_LINK ||
           (scope.leader >= 0 && report->leader == scope.leader);
}

unsigned evidence_judge(const struct evidence *evidence, const struct image_broker *broker,
                        const struct evidence_observer *observer, struct evidence_scope scope)
{
    unsigned faults = 0;
    int32_t hung_count = 0;
    for (size_t i = 0; evidence != NULL && i < evidence->report_count; i++) {
        const struct fault_report *report = &evidence->reports[i];
        faults |= is_in_scope(report, scope) ? report->kind : 0;
        hung_count += report->kind == FAULT_HUNG_DIRECTORY;
    }
    /* If all of the broker's directories hang, so does the replica's, even if the metadata does not
     * say yet which directory that is. */
    if (broker != NULL && hung_count > 0 && hung_count >= broker->log_dir_count) {
        faults |= FAULT_HUNG_DIRECTORY;
    }
    if (broker == NULL || broker->fenced || broker->in_controlled_shutdown) {
        faults |= FAULT_INACTIVE;
    }
    return !observer->is_local && is_silent(evidence, observer) ? faults | FAULT_SILENT : faults;
}
