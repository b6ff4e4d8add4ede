/* The fields of a broker's status. See rows.h for the notation. */
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/fields/rows.h"

struct field_table broker_status_fields = STORED_STRUCT(broker_status);
