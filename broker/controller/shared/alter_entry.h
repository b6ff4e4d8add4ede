/* The handlers of AlterSharedEntry. Event-loop thread only. */
#pragma once

#include "broker/controller/controller_internal.h"

HANDLERS(alter_shared_entry);
