/* What other features may use of this one. */
#pragma once

#include "console/features/records/commands/record_options.h"
#include "console/features/records/commands/set_aside_consume.h"
#include "console/features/records/formats/format.h"
#include "console/features/records/formats/schema_context.h"
#include "console/features/records/formats/schema_rules.h"
#include "console/features/records/scan/key_sample.h"
#include "console/features/records/scan/query.h"
#include "console/features/records/scan/range_scan.h"
#include "console/features/records/scan/record_producer.h"
#include "console/features/records/scan/scanner.h"
#include "console/features/records/scan/topic_limits.h"
#include "console/features/records/screens.h"
