#include "console/core/poller/responses/credentials_health.h"

#include "console/base/text_format.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/poller/responses/numbers.h"

static bool is_registered(const struct describe_statistics_response_broker *r, int32_t id)
{
    return numbers_find(r->numbers, TEXT_FORMAT("barnabas_registered_broker{id=\"%d\"}", id)) > 0;
}

/* Appends the first host of `summary` that is neither a broker nor a voter, if there is one. */
static void describe_retired_host(const struct describe_statistics_response_broker *r,
                                  const struct credentials_summary *summary, char out[TEXT_MAX])
{
    static const char series[] = "barnabas_registered_broker{";
    /* A node that is starting does not report the brokers. */
    if (r->voter_ids.count <= 0 || r->numbers.size <= 0 ||
        memmem(r->numbers.data, (size_t)r->numbers.size, series, strlen(series)) == NULL) {
        return;
    }
    int count = 0;
    FOR_EACH(host, summary->hosts, summary->host_count) {
        if (!ARRAY_ANY(id, r->voter_ids.items, r->voter_ids.count, *id == host->node_id) &&
            !is_registered(r, host->node_id) && count++ == 0) {
            text_add(out, "the files of %s (node %d) can log in as a super user", host->name,
                     host->node_id);
        }
    }
    if (count > 1) {
        text_add(out, ", like those of %d more", count - 1);
    }
}

/* The hosts are known from the nodes' revocation lists, and from the cluster's directory if the
 * client file is in it. In that case, the console also checks the nodes' certificates against the
 * directory's list. */
void credentials_health_apply(struct model *draft, int32_t node,
                              const struct describe_statistics_response_broker *r,
                              struct newest_credentials *newest,
                              const struct credentials_summary *directory,
                              int64_t directory_crl_number, int64_t now_ms)
{
    double crl_number = numbers_find(r->numbers, NUMBERS_CRL_NUMBER);
    if (crl_number < 0) {
        return;
    }
    LOCAL_ARENA(arena);
    struct credentials_summary own = numbers_read_credentials(r->numbers, &arena);
    /* A node loads a new list by itself, but the passwords of the same stage only at a reload. */
    double applied_version = numbers_find(r->numbers, NUMBERS_CREDENTIALS_VERSION);
    if (crl_number > newest->crl_number || node == newest->node) {
        *newest = (struct newest_credentials){node, crl_number, MAX(applied_version, own.version)};
    }
    double newest_number = MAX(newest->crl_number, (double)directory_crl_number);
    double newest_version = MAX(MAX(newest->version, own.version), directory->version);

    bool lacks_stage = applied_version > 0 && applied_version < newest_version;
    const char *rotation =
        credentials_summary_conflicts(&own, directory)
            ? "its files are from another copy of the cluster's directory"
        : lacks_stage ? "it does not use the files of the newest stage"
        : own.open_stage > 0
            ? TEXT_FORMAT("at stage %d of 3 of --rotate %s, the old credentials still log in",
                          own.open_stage, own.kinds)
            : NULL;
    if (rotation != NULL) {
        apply_derived_condition(draft, node, NODE_OPEN_ROTATION, rotation, now_ms);
    }
    /* Each stage raises the number to its version, even if it revokes nothing. */
    if (crl_number < newest_number && !(lacks_stage && newest_number == newest_version)) {
        apply_derived_condition(
            draft, node, NODE_OLD_CRL,
            TEXT_FORMAT("it uses list %.19g instead of %.19g", crl_number, newest_number), now_ms);
    }

    char host[TEXT_MAX] = "";
    describe_retired_host(r, &own, host);
    if (host[0] == '\0' && (double)directory_crl_number >= crl_number) {
        describe_retired_host(r, directory, host);
    }
    if (host[0] != '\0') {
        apply_derived_condition(draft, node, NODE_RETIRED_HOST, host, now_ms);
    }
}
