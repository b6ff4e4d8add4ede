#include "console/features/bundle/bundle_parts.h"

#include "common/base/printable.h"
#include "common/wire/statistics.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/topics.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/feature.h"
#include "console/core/poller/session.h"
#include "console/core/text/secret_text.h"

enum { INCOMPLETE = 3, MAX_LISTINGS = 64, MAX_VOTERS = 16, SAMPLE_MS = 1000 };

static int print_listing(const struct bundle_part *part, const struct options *o)
{
    char *line = TEXT_FORMAT("barnabas --format %s %s",
                             ends_with(part->file, ".json") ? "json" : "table", part->command);
    char *argv[COMMANDS_MAX_WORDS] = {NULL};
    int argc = 0;
    while (line != NULL) {
        argv[argc++] = strsep(&line, " ");
    }
    LOCAL_ARENA(arena);
    struct options listing;
    struct err_text text;
    if (options_parse(argc, argv, &arena, &listing, &text) != ERR_NONE) {
        PRINT_ERROR("%s", text.text);
        return INCOMPLETE;
    }
    listing.timeout_ms = o->timeout_ms;
    listing.has_timeout = o->has_timeout;
    listing.sample_ms = MIN(listing.sample_ms, SAMPLE_MS);
    listing.target = o->target;
    listing.target.read_only = true;
    listing.target.address_from_context = false; /* The first poll has stored the cluster's id. */
    listing.target.settings = NULL; /* This omits Kafka Connect, whose errors can quote records. */
    int status =
        listing.command->run != NULL ? listing.command->run(&listing) : print_view_run(&listing);
    return options_is_check(&listing) && status < CHECK_UNKNOWN ? 0 : status;
}

static int print_unsupported(UNUSED const struct bundle_part *part, UNUSED const struct options *o)
{
    return BUNDLE_UNSUPPORTED;
}

/* The client learns the brokers from their list. A failure recurs in the next request. */
static struct admin route_to(struct admin admin, struct cluster_target node)
{
    admin_list_brokers(admin);
    return admin_at(admin, node);
}

/* Returns the status of a part. */
static int report_failure(const struct admin_result *result)
{
    if (result->error == ERR_UNSUPPORTED) {
        return BUNDLE_UNSUPPORTED;
    }
    PRINT_ERROR("%s", TEXT_SAFE(admin_why(result)));
    return INCOMPLETE;
}

static int print_settings(const struct bundle_part *part, const struct options *o)
{
    enum { DEFAULT_CONFIG = 5 };
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    auto described = admin_describe_broker(route_to(admin, part->node), part->node.broker_id, NULL);
    if (admin_failed(&described->result)) {
        return report_failure(&described->result);
    }
    FOR_EACH_ITEM(config, described->items->configs) {
        const char *value =
            config->is_sensitive ? SECRET_TEXT_MASK : text_or(config->value, "");
        const char *line = arena_printf(
            admin.arena, "%s%s=%s", config->source == DEFAULT_CONFIG ? "#" : "", config->name,
            secret_text_mask(admin.arena, config->name, value));
        LOCAL_BYTES(escaped);
        printable_append_escaped(&escaped, line, strlen(line));
        printf("%.*s\n", (int)escaped.size, (const char *)escaped.data);
    }
    return 0;
}

static int print_metrics(const struct bundle_part *part, const struct options *o)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    auto result = admin_describe_statistics(route_to(admin, part->node), STATISTICS_METRICS);
    const struct describe_statistics_response *r = result->response;
    if (admin_failed(result)) {
        return report_failure(result);
    }
    if (r->metrics.size <= 0) {
        return BUNDLE_UNSUPPORTED;
    }
    fwrite(r->metrics.data, 1, (size_t)r->metrics.size, stdout);
    return 0;
}

struct voter_ids {
    int32_t items[MAX_VOTERS];
    int count;
};

static void add_voter(struct voter_ids *voters, int32_t id)
{
    if (voters->count < MAX_VOTERS && !ARRAY_CONTAINS(voters->items, voters->count, id)) {
        voters->items[voters->count++] = id;
    }
}

/* Returns false if the node is not one of Barnabas. */
static bool read_voters(const struct options *o, struct cluster_target node,
                        struct voter_ids *voters)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    auto result = admin_describe_statistics(route_to(admin, node), STATISTICS_BROKER);
    const struct describe_statistics_response *r = result->response;
    for (int32_t i = 0; r->broker != NULL && i < r->broker->voter_ids.count; i++) {
        add_voter(voters, r->broker->voter_ids.items[i]);
    }
    return result->error == ERR_NONE || report_failure(result) != BUNDLE_UNSUPPORTED;
}

/* Returns the number of the features' listings. */
static int add_listings(struct bundle_part parts[MAX_LISTINGS], bool has_barnabas)
{
    int count = 0;
    FEATURES_EACH(listings, bundle) {
        for (const struct bundle_listing *l = listings; l->file != NULL; l++) {
            ASSERT(count < MAX_LISTINGS);
            parts[count++] = (struct bundle_part){
                .file = l->file,
                .command = l->command,
                .print = has_barnabas || !l->needs_barnabas ? print_listing : print_unsupported};
        }
    }
    return count;
}

static void add_node(struct bundle_part *parts, int *count, struct cluster_target node,
                     struct arena *arena)
{
    parts[(*count)++] = (struct bundle_part){
        .file = arena_printf(arena, "nodes/%d/settings.txt", (int)node.broker_id),
        .print = print_settings,
        .node = node};
    parts[(*count)++] = (struct bundle_part){
        .file = arena_printf(arena, "nodes/%d/metrics.txt", (int)node.broker_id),
        .print = print_metrics,
        .node = node};
}

const struct bundle_part *bundle_parts_list(const struct options *o, struct arena *arena,
                                            int *count)
{
    struct poll_scope scope = {.parts =
                                   1u << MODEL_CLUSTER | 1u << MODEL_QUORUM | 1u << MODEL_LOG_DIRS};
    const struct model *m = NULL;
    if (poll_once_or_report(o, &scope, NULL, &m) != 0) {
        return NULL;
    }
    /* Unlike DescribeQuorum, DescribeStatistics lists the voters while they have no leader. */
    struct voter_ids voters = {0};
    const struct model_broker *source =
        ARRAY_FIND(b, m->brokers, m->broker_count, b->reports_statistics);
    bool has_barnabas =
        read_voters(o, source != NULL ? cluster_broker(source->id) : cluster_any(), &voters);
    FOR_EACH(voter, m->quorum.nodes, m->quorum.node_count) {
        if (voter->voter) {
            add_voter(&voters, voter->node);
        }
    }
    size_t capacity = MAX_LISTINGS + 2 * (size_t)(m->broker_count + voters.count);
    struct bundle_part *parts = arena_array(arena, capacity, sizeof *parts);
    *count = add_listings(parts, has_barnabas);
    /* Only Barnabas relays to a voter whose broker is fenced. */
    FOR_EACH_ITEM(id, voters) {
        if (has_barnabas || model_find_broker(m, *id) == NULL) {
            add_node(parts, count, cluster_node(*id), arena);
        }
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (!has_barnabas || !ARRAY_CONTAINS(voters.items, voters.count, b->id)) {
            add_node(parts, count, cluster_broker(b->id), arena);
        }
    }
    model_unref(m);
    return parts;
}
