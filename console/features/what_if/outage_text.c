#include "console/features/what_if/outage_text.h"

#include "console/core/health/voters.h"

static void add_verdict(const struct outage_report *r, char out[TEXT_MAX])
{
    bool is_one = r->outage.node_count == 1;
    text_add(out, "%s if node%s ",
             r->verdict.safety == OUTAGE_SAFE     ? "Safe"
             : r->verdict.safety == OUTAGE_UNSAFE ? "Not safe"
                                                  : "Unknown",
             is_one ? "" : "s");
    outage_ids_text(r->outage.nodes, r->outage.node_count, out);
    text_add(out, " fail%s: %s%s.", is_one ? "s" : "",
             r->verdict.safety != OUTAGE_SAFE ? r->verdict.why
             : r->faulty_count > 0
                 ? "nothing more is affected, but some partitions are unavailable already"
                 : "every partition and the quorum keep working",
             r->verdict.safety == OUTAGE_SAFE ? outage_link_remark(r->outage.model) : "");
}

static void add_quorum(const struct outage_report *r, char out[TEXT_MAX])
{
    const struct model *m = r->outage.model;
    int voters = model_count_voters(m).all;
    if (voters == 0 || model_quorum_is_lost(m)) {
        text_add(out, "Quorum: %s", model_quorum_is_lost(m) ? "lost already" : "unknown");
        return;
    }
    text_add(out, "Quorum: %d of %d voter%s left", r->outage.voters_left, voters,
             text_plural(voters));
    if (r->outage.loses_quorum) {
        text_add(out, ", %s, so no leader can be elected",
                 r->outage.controller_link != NULL ? "but too few reach each other"
                                                   : "which is not a majority");
    } else if (outage_includes(&r->outage, m->quorum.leader)) {
        text_add(out, "; another becomes the active controller");
    }
}

bool outage_report_line(const struct outage_report *r, int index, char out[TEXT_MAX])
{
    enum { VERDICT, PARTITIONS, QUORUM, CLIENTS };
    if (index == VERDICT) {
        add_verdict(r, out);
    } else if (index == PARTITIONS) {
        text_add(out, "Partitions: %s offline, %s unable to accept writes",
                 TEXT_COUNT(r->impact.offline), TEXT_COUNT(r->impact.unwritable));
        if (r->impact.unclean > 0) {
            text_add(out, ", %s with an unclean election", TEXT_COUNT(r->impact.unclean));
        }
    } else if (index == QUORUM) {
        add_quorum(r, out);
    } else if (index == CLIENTS) {
        text_add(out, "Affected: %s group%s, %s transactional id%s", TEXT_COUNT(r->group_count),
                 text_plural(r->group_count), TEXT_COUNT(r->transaction_count),
                 text_plural(r->transaction_count));
    }
    return index < OUTAGE_SUMMARY_LINES;
}

static void add_client_text(const struct outage_client_risk *risk, const char *commit,
                            const char *use, char out[TEXT_MAX])
{
    if (risk->coordinator == OUTAGE_OFFLINE) {
        text_add(out, "no coordinator");
    } else if (risk->coordinator == OUTAGE_UNCLEAN_ELECTION) {
        text_add(out, "may lose its state");
    } else if (risk->coordinator != OUTAGE_NONE) {
        text_add(out, "cannot %s", commit);
    }
    if (risk->partition_count > 0) {
        text_add(out, "%s%s %s affected partition%s", risk->coordinator == OUTAGE_NONE ? "" : "; ",
                 use, TEXT_COUNT(risk->partition_count), text_plural(risk->partition_count));
    }
}

void outage_group_text(const struct outage_client_risk *risk, char out[TEXT_MAX])
{
    add_client_text(risk, "commit or rebalance", "reads", out);
}

void outage_transaction_text(const struct outage_client_risk *risk, char out[TEXT_MAX])
{
    add_client_text(risk, "begin or commit", "is open in", out);
}
