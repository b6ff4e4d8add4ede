/* The fields of the links between nodes. See rows.h for the notation. */
#include "console/model/fields/rows.h"
#include "console/model/links.h"

/* clang-format off */
#define OWNER struct model_link
GETTER(get_role, (const char *)(it->is_controller ? "controller" : "broker"))
GETTER(get_state, links_state_text(m, it))
GETTER(get_age, it->probed_ms == 0 ? MODEL_UNKNOWN : MAX(model_now_ms(m) - it->probed_ms, 0))
struct field_table link_fields = TABLE(
    {1, AT(from), FIELD_NUMBER, OUTPUT("from", ID, "from", "The node that connects")},
    {2, AT(to), FIELD_NUMBER, OUTPUT("to", ID, "to", "The node that listens")},
    {3, AT(is_controller), FIELD_FLAG, .get = get_role,
        OUTPUT("listener", TEXT, "listener", "`broker` or `controller`")},
    {4, AT(address), FIELD_NAME, HASHED("address"),
        OUTPUT("address", TEXT, "address", "The listener's host and port")},
    {5, AT(state), FIELD_BOUNDED, .max = LINK_STATES - 1, .get = get_state,
        OUTPUT("state", TEXT, "state", "`ok`, `unknown`, `peer down`, or the cause of a failure: "
        "`refused`, `silent`, `name`, `certificate` or `login`")},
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
/* clang-format on */
