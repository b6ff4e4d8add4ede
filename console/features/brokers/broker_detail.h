/* The details of one broker, for the pane below the brokers view. */
#pragma once

#include "console/core/views/view.h"

view_pane broker_detail_pane;
