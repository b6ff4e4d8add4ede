#include "broker/metadata/evacuations.h"

#include "broker/metadata/stored_tables.h"

enum evacuation_state evacuations_state_of(const struct image *image, int32_t broker_id)
{
    if (stored_table_count(image, STORED_EVACUATIONS) == 0) {
        return EVACUATION_NONE;
    }
    struct stored_key key = stored_key_of_broker(broker_id);
    int64_t state = stored_table_number(image, STORED_EVACUATIONS, key.text);
    /* Stored metadata may have this row alone: release 0.12.0 ended a maintenance and left it. */
    if (state == EVACUATION_MAINTENANCE && !stored_table_has(image, STORED_MAINTENANCE, key.text)) {
        return EVACUATION_RETURNING;
    }
    return state < 0 ? EVACUATION_NONE : (enum evacuation_state)state;
}

bool evacuations_avoid_broker(const struct image *image, int32_t broker_id)
{
    return stored_table_has(image, STORED_MAINTENANCE, stored_key_of_broker(broker_id).text) ||
           evacuation_hands_off(evacuations_state_of(image, broker_id));
}
