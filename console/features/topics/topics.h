/* What other features may use of this one. */
#pragma once

#include "console/features/topics/bulk_delete.h"
#include "console/features/topics/held_topics.h"
#include "console/features/topics/screens.h"
