/* The fields of the snapshot itself, and of its features, quorum, links and events. See rows.h for
 * the notation. */
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/planned_outages.h"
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
#define OWNER struct model_feature
struct field_table feature_fields = TABLE(
    {0, AT(name), FIELD_NAME, OUTPUT("name", TEXT, "feature", "The feature")},
    {0, AT(level), FIELD_NUMBER, OUTPUT("level", COUNT, "level",
        "The cluster's finalized level, or 0 if the feature is disabled")},
    {0, AT(min_level), FIELD_NUMBER, OUTPUT("min_level", COUNT, "min supported",
        "The lowest level that the responding broker supports")},
    {0, AT(max_level), FIELD_NUMBER,
        OUTPUT("max_level", COUNT, "max supported", "The highest one")},
);
#undef OWNER

#define OWNER struct model_voter
struct field_table voter_fields = TABLE(
    {1, AT(node), FIELD_NUMBER, OUTPUT("node", ID, "node", "The node's id")},
    {0, AT(directory_id), FIELD_BYTES, JSON("directory_id", UUID,
        "The id of its metadata directory, which may be `null` in a static quorum")},
    {0, AT(endpoints), FIELD_TEXT,
        JSON("endpoints", TEXT, "A voter's listeners, as `NAME://HOST:PORT,...`")},
    {3, AT(end_offset), FIELD_NUMBER,
        OUTPUT("log_end_offset", COUNT, "log end", "The end of its metadata log")},
    {0, AT(lag), FIELD_NUMBER,
        OUTPUT("lag", COUNT, "lag", "The leader's log end offset minus the node's")},
    {4, AT(last_fetch_ms), FIELD_TIME_OR_SENTINEL, OUTPUT("last_fetch_ms", TIME, "last fetch",
        "When the node last fetched from this leader or an earlier one")},
    {5, AT(last_caught_ms), FIELD_TIME_OR_SENTINEL,
        OUTPUT("last_caught_up_ms", TIME, "last caught up", "When the node was last caught up")},
    {2, AT(voter), FIELD_FLAG, JSON("voter", FLAG, "False for an observer")},
    {0, AT(host), FIELD_TEXT},
    {0, AT(port), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_quorum
GETTER(get_quorum_voters, list_nodes(at, true))
GETTER(get_quorum_observers, list_nodes(at, false))
struct field_table quorum_fields = TABLE(
    {1, AT(leader), FIELD_NUMBER, MODEL_NO_BROKER, JSON("leader", BROKER, "The leader")},
    {2, AT(leader_epoch), FIELD_NUMBER, MODEL_UNKNOWN, JSON("leader_epoch", ID, "Its epoch")},
    {3, AT(high_watermark), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("high_watermark", COUNT, "The high watermark of the metadata log")},
    {DERIVED(get_quorum_voters), .of = &voter_fields, JSON("voters", LIST, "The voters")},
    {DERIVED(get_quorum_observers), .of = &voter_fields, JSON("observers", LIST, "The observers")},
    {4, LIST(nodes, node_count), .of = &voter_fields},
    {5, AT(unanswered_ms), FIELD_TIME},
    {6, AT(lost), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct planned_outage
static struct field_table planned_outage_fields = TABLE(
    {1, AT(node), FIELD_NUMBER},
    {2, AT(since_ms), FIELD_TIME},
    {3, AT(silent_ms), FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY},
    {0, AT(renewed_ms), FIELD_TIME},
    {4, AT(run_id), FIELD_NAME, HASHED("run")},
    {5, AT(owner), FIELD_NAME, HASHED("operator")},
    {6, AT(is_retirement), FIELD_FLAG},
    {7, AT(keeps_evacuation), FIELD_FLAG},
    {8, AT(next_nodes), FIELD_NAME, PUBLIC},
    {9, AT(quota_name), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct model_planned_outages
static struct field_table planned_outage_list_fields = TABLE(
    {1, AT(is_kept_by_controller), FIELD_FLAG},
    {2, AT(error), FIELD_TEXT, PUBLIC},
    {3, AT(is_denied), FIELD_FLAG},
    {4, LIST(items, count), .of = &planned_outage_fields, .max = MODEL_MAX_PLANNED_OUTAGES},
);
#undef OWNER

#define OWNER struct model_part
static struct field_table part_fields = TABLE(
    {1, AT(state), FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED},
    {2, AT(read_ms), FIELD_TIME},
    {3, AT(error), FIELD_TEXT},
    {4, AT(is_unsupported), FIELD_FLAG},
);
#undef OWNER

static struct field_table history_source_fields = OPAQUE(struct history_source);

#define OWNER struct model_event
GETTER(get_event_severity, model_health_name(it->severity))
GETTER(get_event_age, model_now_ms(m) - it->at_ms)
GETTER(get_event_kind, it->id == 0 ? "observed" : it->incident == NULL ? "incident"
                                                : history_kind_info(it->kind)->name)
GETTER(get_event_node, it->id == 0 ? MODEL_NO_BROKER : it->node)
GETTER(get_event_count, it->incident == NULL ? 1 : it->count)
GETTER(get_incident_time, (it->incident == NULL ? it : it->incident)->at_ms)
GETTER(get_incident_object, (it->incident == NULL ? it : it->incident)->object)
GETTER(get_incident_text, (it->incident == NULL ? it : it->incident)->what)
struct field_table event_fields = TABLE(
    {1, AT(at_ms), FIELD_TIME, JSON("at_ms", TIME, "When it happened, by the console's clock")},
    {2, AT(severity), FIELD_BOUNDED, .max = MODEL_HEALTH_CRITICAL, .get = get_event_severity,
        JSON("severity", TEXT, "As `verdict` in [cluster describe](#cluster-describe)")},
    /* redact.c finds the names in this field. */
    {3, AT(object), FIELD_NAME, PUBLIC, OUTPUT("object", TEXT, "object", "Such as `orders-3`")},
    {4, AT(what), FIELD_NAME, PUBLIC, OUTPUT("description", TEXT, "event", "The change")},
    {DERIVED(get_event_age), COLUMN("age_ms", DURATION, "ago")},
    {5, AT(id), FIELD_NUMBER},
    {6, AT(kind), FIELD_NUMBER, .get = get_event_kind, JSON("kind", TEXT,
        "Such as `node_crashed`, or `observed` for a change between two of the console's polls")},
    {7, AT(node), FIELD_NUMBER, .get = get_event_node, JSON("node", BROKER, "The node concerned")},
    {8, AT(count), FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY, .get = get_event_count,
        JSON("count", COUNT, "The partitions, records or occurrences that the event summarizes")},
    {DERIVED(get_incident_time), JSON("incident_ms", TIME, "When its incident began")},
    {DERIVED(get_incident_object), JSON("incident_object", TEXT, "The subject of that incident")},
    {DERIVED(get_incident_text), JSON("incident", TEXT, "The summary of that incident")},
    {9, AT(reporter), FIELD_NUMBER},
    {10, AT(partition), FIELD_NUMBER},
    {11, AT(object_type), FIELD_NUMBER},
    {12, AT(key), FIELD_NUMBER},
    {13, AT(node_ms), FIELD_NUMBER},
    {0, AT(clock_node), FIELD_NUMBER},
    {0, AT(clock_epoch), FIELD_NUMBER},
    {0, AT(activity), FIELD_NUMBER},
    {0, AT(selected_by), FIELD_TEXT},
    {0, AT(incident), FIELD_BYTES},
    {0, AT(next), FIELD_BYTES},
);
#undef OWNER

#define OWNER struct health_share
static struct field_table share_fields = TABLE(
    {1, AT(kind), FIELD_BOUNDED, .max = LOOP_SHARE_KINDS - 1},
    {2, AT(percent), FIELD_BOUNDED, .max = 100},
    {3, AT(topic), FIELD_NAME, TOPIC},
    {4, AT(name), FIELD_NAME, HASHED("client")},
    {5, AT(user), FIELD_NAME, HASHED("user")},
    {6, AT(host), FIELD_NAME, HASHED("host")},
    {7, AT(client_count), FIELD_BOUNDED, .max = INT16_MAX},
    {8, AT(is_node), FIELD_FLAG},
    {9, AT(api_key), FIELD_BOUNDED, .max = INT16_MAX},
    {10, AT(per_second), FIELD_NUMBER},
    {11, AT(mean_bytes), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct health_report
static struct field_table report_fields = TABLE(
    {1, AT(node), FIELD_NUMBER},
    {2, AT(key), FIELD_NAME, PUBLIC},
    {3, AT(detail), FIELD_NAME},
    {4, AT(read_ms), FIELD_TIME},
    {5, LIST(shares, share_count), .of = &share_fields, .max = LOOP_MAX_SHARES},
);
#undef OWNER

#define OWNER struct model_link
GETTER(get_role, (const char *)(it->is_controller ? "controller" : "broker"))
GETTER(get_state, links_state_text(it))
GETTER(get_age, it->probed_ms == 0 ? MODEL_UNKNOWN : MAX(model_now_ms(m) - it->probed_ms, 0))
struct field_table link_fields = TABLE(
    {1, AT(from), FIELD_NUMBER, OUTPUT("from", ID, "from", "The node that connects")},
    {2, AT(to), FIELD_NUMBER, OUTPUT("to", ID, "to", "The node that listens")},
    {3, AT(is_controller), FIELD_FLAG, .get = get_role,
        OUTPUT("listener", TEXT, "listener", "`broker` or `controller`")},
    {4, AT(address), FIELD_NAME, HASHED("address"),
        OUTPUT("address", TEXT, "address", "The listener's host and port")},
    {5, AT(state), FIELD_BOUNDED, .max = LINK_STATES - 1, .get = get_state,
        OUTPUT("state", TEXT, "state", "`ok`, `slow`, `unknown`, `peer down`, or the cause of a "
        "failure: `refused`, `silent`, `name`, `certificate` or `login`")},
    {6, AT(message), FIELD_TEXT,
        OUTPUT("error", TEXT_OR_NONE, "error", "The error of the last probe")},
    {0, AT(round_trip_us), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("round_trip_us", MICROSECONDS, "round trip", "Of one request, after the handshake")},
    {0, AT(clock_offset_ms), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("clock_offset_ms", COUNT, "clock ms",
        "How far the clock of `to` is ahead of that of `from`")},
    {7, AT(probed_ms), FIELD_TIME, .get = get_age,
        OUTPUT("age_ms", DURATION, "age", "The time since the last probe")},
    {0, AT(is_broken), FIELD_FLAG},
    {0, AT(is_peer_down), FIELD_FLAG},
    {0, AT(is_slow), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct link_report
struct field_table link_report_fields = TABLE(
    {1, AT(node), FIELD_NUMBER},
    {2, AT(state), FIELD_BOUNDED, .max = LINKS_FAILED},
    {3, AT(started_ms), FIELD_TIME},
    {4, LIST(problems, problem_count), .of = &link_fields},
    {0, LIST(working, working_count), .of = &link_fields},
);
#undef OWNER

/* The output of a cluster includes its health, so text/summary_fields.c has it. */
#define OWNER struct model
struct field_table model_fields = TABLE(
    {1, AT(cluster_id), FIELD_TEXT, PUBLIC},
    {10, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {12, ARRAY(spark), FIELD_NUMBER},
    /* The codec records this field and the next itself. */
    {0, AT(taken_ms), FIELD_TIME},
    {0, ARRAY(since_ms), FIELD_TIME},
    {2, ARRAY(parts), FIELD_STRUCT, .of = &part_fields},
    {3, LIST(brokers, broker_count), .of = &model_broker_fields},
    {4, LIST(topics, topic_count), .of = &topic_fields},
    {5, LIST(groups, group_count), .of = &group_fields},
    {6, AT(quorum), FIELD_STRUCT, .of = &quorum_fields},
    {7, AT(transactions), FIELD_STRUCT, .of = &transaction_list_fields},
    {8, AT(security), FIELD_STRUCT, .of = &security_fields},
    {9, AT(clients), FIELD_OPTIONAL, .of = &client_list_fields},
    {11, AT(sweep_ms), FIELD_BOUNDED, .max = INT32_MAX},
    {13, ARRAY(spark_bytes), FIELD_NUMBER},
    /* Not ages, which would change. */
    {14, ARRAY(spark_ms), FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY},
    {15, AT(spark_count), FIELD_BOUNDED, .max = MODEL_SPARK_POINTS},
    {16, LIST(events, event_count), .of = &event_fields, .max = MODEL_MAX_EVENTS},
    {27, LIST(recorded_events, recorded_event_count), .of = &event_fields,
        .max = TIMELINE_RECORDED_EVENTS},
    {0, LIST(history_sources, history_source_count), .of = &history_source_fields},
    {0, AT(timeline), FIELD_LOCAL},
    {0, AT(series), FIELD_LOCAL},
    {17, AT(first_ms), FIELD_TIME},
    {18, AT(healing), FIELD_OPTIONAL, .of = &healing_fields},
    {45, AT(planned_outages), FIELD_OPTIONAL, .of = &planned_outage_list_fields},
    {0, AT(awaits_services), FIELD_FLAG},
    {26, LIST(link_reports, link_report_count), .of = &link_report_fields},
    {0, AT(awaits_links), FIELD_FLAG},
    {0, AT(survey_id), FIELD_NUMBER},
    {0, AT(broken_links_digest), FIELD_NUMBER},
    {24, LIST(reports, report_count), .of = &report_fields, .max = HEALTH_MAX_REPORTS},
    {0, AT(awaits_healing), FIELD_FLAG},
    {0, AT(max_bytes), FIELD_NUMBER, MODEL_DEFAULT_MAX_BYTES},
    {0, AT(rate_window_ms), FIELD_NUMBER},
    {0, AT(unreachable_ms), FIELD_TIME},
    {0, AT(unreachable_error), FIELD_TEXT},
    {0, AT(mute_error), FIELD_TEXT},
    {0, AT(interrupted), FIELD_TEXT},
    {0, AT(interrupted_advice), FIELD_TEXT},
    {0, LIST(settings, settings_count), .of = &setting_list_fields},
    {0, LIST(features, feature_count), .of = &feature_fields},
    {0, AT(features_read_ms), FIELD_TIME},
    {0, AT(request_rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(settings_capacity), FIELD_LOCAL},
    {0, AT(refs), FIELD_LOCAL, 1},
    {0, AT(frozen), FIELD_LOCAL},
    {0, AT(derived), FIELD_LOCAL},
    {0, AT(has_same_layout), FIELD_LOCAL},
    {0, AT(base), FIELD_BYTES},
    {40, AT(confirmed_ms), FIELD_TIME},
    {0, AT(is_recorded), FIELD_LOCAL},
    {0, AT(arena), FIELD_LOCAL},
    {0, AT(loading), FIELD_LOCAL},
    {0, AT(counted), FIELD_LOCAL},
    {0, ARRAY(facts), FIELD_FACTS},
);
#undef OWNER
/* clang-format on */
