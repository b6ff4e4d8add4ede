/* Reports unknown names in the sources where Kafka tolerates them. */
#pragma once

#include "common/base/prelude.h"

struct config_entry;
struct config_loader;

/* Reports that an entry from a properties file or the environment is not a setting. */
void loader_report_unknown(struct config_loader *loader, const struct config_entry *entry);
