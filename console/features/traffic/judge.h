/* Decides for each topic of a snapshot whether its traffic is unusual. */
#pragma once

#include "console/core/snapshot/model.h"

/* Sets what traffic_of() returns. A recorded snapshot keeps the results that it has. */
void judge_traffic(struct model *draft);
