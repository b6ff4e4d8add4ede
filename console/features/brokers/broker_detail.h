/* The details of one broker, for the pane below the brokers view. */
#pragma once

#include "common/base/prelude.h"
#include "console/core/term/screen.h"

struct model;
struct model_broker;

/* Returns the rows that broker_detail_draw() needs, including its frame. */
int broker_detail_rows(const struct model_broker *b, bool boxed);
void broker_detail_draw(const struct model *m, const struct model_broker *b, struct screen *s,
                        struct area area, bool boxed);
