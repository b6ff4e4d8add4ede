/* The fields of the snapshot itself, and of its features, quorum, links and events. See rows.h for
 * the notation. */
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/snapshot/timeline.h"

static struct field_value list_nodes(const struct field_source *at, bool voters)
{
    const struct model_quorum *q = at->item;
    struct model_voter *nodes = arena_array(at->arena, (size_t)q->node_count, sizeof *nodes);
    int count = 0;
    for (int i = 0; i < q->node_count; i++) {
        if (q->nodes[i].voter == voters) {
            nodes[count++] = q->nodes[i];
        }
    }
    return value_list(nodes, count);
}

/* clang-format off */
struct field_table feature_fields = STORED_STRUCT(model_feature);

#define OWNER struct model_voter
struct field_table voter_fields = STORED_TABLE(
    {AT(node), OUTPUT("node", ID, "node", "The node's id")},
    {AT(directory_id), JSON("directory_id", UUID,
        "The id of its metadata directory, which may be `null` in a static quorum")},
    {AT(endpoints), JSON("endpoints", TEXT, "A voter's listeners, as `NAME://HOST:PORT,...`")},
    {AT(end_offset), OUTPUT("log_end_offset", COUNT, "log end", "The end of its metadata log")},
    {AT(lag), OUTPUT("lag", COUNT, "lag", "The leader's log end offset minus the node's")},
    {AT(last_fetch_ms), OUTPUT("last_fetch_ms", TIME, "last fetch",
        "When the node last fetched from this leader or an earlier one")},
    {AT(last_caught_ms),
        OUTPUT("last_caught_up_ms", TIME, "last caught up", "When the node was last caught up")},
    {AT(voter), JSON("voter", FLAG, "False for an observer")},
);
#undef OWNER

#define OWNER struct model_quorum
GETTER(get_quorum_voters, list_nodes(at, true))
GETTER(get_quorum_observers, list_nodes(at, false))
struct field_table quorum_fields = STORED_TABLE(
    {AT(leader), JSON("leader", BROKER, "The leader")},
    {AT(leader_epoch), JSON("leader_epoch", ID, "Its epoch")},
    {AT(high_watermark), JSON("high_watermark", COUNT, "The high watermark of the metadata log")},
    {DERIVED(get_quorum_voters), .of = &voter_fields, JSON("voters", LIST, "The voters")},
    {DERIVED(get_quorum_observers), .of = &voter_fields, JSON("observers", LIST, "The observers")},
);
#undef OWNER

struct field_table security_entry_fields = STORED_STRUCT(security_entry);

#define OWNER struct model_certificate
GETTER(get_certificate_left, it->expires_ms - model_now_ms(m))
struct field_table certificate_fields = STORED_TABLE(
    {AT(broker), JSON("broker", BROKER, "`null` for the console's own")},
    {AT(subject), OUTPUT("subject", TEXT, "issued to", "The subject")},
    {AT(expires_ms), OUTPUT("expires_ms", TIME_OR_0, "expires (UTC)", "The expiry")},
    {DERIVED(get_certificate_left), COLUMN("left_ms", DURATION, "left")},
);
#undef OWNER

#define OWNER struct model_event
GETTER(get_event_severity, model_health_name(it->severity))
GETTER(get_event_age, model_now_ms(m) - it->at_ms)
GETTER(get_event_kind, it->id == 0 ? text_or(it->source, "observed")
                       : it->incident == NULL ? "incident"
                                              : history_kind_info(it->kind)->name)
GETTER(get_event_node, it->id == 0 ? MODEL_NO_BROKER : it->node)
GETTER(get_event_count, it->incident == NULL ? 1 : it->count)
GETTER(get_incident_time, (it->incident == NULL ? it : it->incident)->at_ms)
GETTER(get_incident_object, (it->incident == NULL ? it : it->incident)->object)
GETTER(get_incident_text, (it->incident == NULL ? it : it->incident)->what)
struct field_table event_fields = STORED_TABLE(
    {AT(at_ms), JSON("at_ms", TIME, "When it happened, by the console's clock")},
    {AT(severity), .get = get_event_severity,
        JSON("severity", TEXT, "As `verdict` in [cluster describe](#cluster-describe)")},
    {AT(object), OUTPUT("object", TEXT, "object", "Such as `orders-3`")},
    {AT(what), OUTPUT("description", TEXT, "event", "The change")},
    {DERIVED(get_event_age), COLUMN("age_ms", DURATION, "ago")},
    {AT(kind), .get = get_event_kind, JSON("kind", TEXT,
        "Such as `node_crashed` or `group_stalled`, or `observed` for a change between two "
        "of the console's polls")},
    {AT(node), .get = get_event_node, JSON("node", BROKER, "The node concerned")},
    {AT(count), .get = get_event_count,
        JSON("count", COUNT, "The partitions, records or occurrences that the event summarizes")},
    {DERIVED(get_incident_time), JSON("incident_ms", TIME, "When its incident began")},
    {DERIVED(get_incident_object), JSON("incident_object", TEXT, "The subject of that incident")},
    {DERIVED(get_incident_text), JSON("incident", TEXT, "The summary of that incident")},
);
#undef OWNER

#define OWNER struct model_link
GETTER(get_role, (const char *)(it->is_controller ? "controller" : "broker"))
GETTER(get_state, links_state_text(it))
GETTER(get_age, it->probed_ms == 0 ? MODEL_UNKNOWN : MAX(model_now_ms(m) - it->probed_ms, 0))
struct field_table link_fields = STORED_TABLE(
    {AT(from), OUTPUT("from", ID, "from", "The node that connects")},
    {AT(to), OUTPUT("to", ID, "to", "The node that listens")},
    {AT(is_controller), .get = get_role,
        OUTPUT("listener", TEXT, "listener", "`broker` or `controller`")},
    {AT(address), OUTPUT("address", TEXT, "address", "The listener's host and port")},
    {AT(state), .get = get_state,
        OUTPUT("state", TEXT, "state", "`ok`, `slow`, `unknown`, `peer down`, or the cause of a "
        "failure: `refused`, `silent`, `name`, `certificate` or `login`")},
    {AT(message), OUTPUT("error", TEXT_OR_NONE, "error", "The error of the last probe")},
    {AT(round_trip_us),
        OUTPUT("round_trip_us", MICROSECONDS, "round trip", "Of one request, after the handshake")},
    {AT(clock_offset_ms),
        OUTPUT("clock_offset_ms", COUNT, "clock ms",
        "How far the clock of `to` is ahead of that of `from`")},
    {AT(probed_ms), .get = get_age,
        OUTPUT("age_ms", DURATION, "age", "The time since the last probe")},
);
#undef OWNER

struct field_table link_report_fields = STORED_STRUCT(link_report);

/* The output of a cluster includes its health, so text/summary_fields.c has it. */
struct field_table model_fields = STORED_STRUCT(model);
/* clang-format on */
