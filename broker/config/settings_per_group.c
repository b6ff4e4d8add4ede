/* Settings of an individual consumer group (KIP-848). Each overrides the broker setting whose name
 * has the prefix "group.". Sorted by name. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

const struct setting_def table_per_group[] = {
    NUMBER("consumer.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The minimum time between two computations of this group's target assignment."),
    NUMBER("consumer.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The interval at which this group's members send heartbeats."),
    NUMBER("consumer.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the coordinator waits for a heartbeat before it removes a member "
           "from this group."),
    END_OF_TABLE,
};
