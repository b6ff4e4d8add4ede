/* The keys that have another meaning in the views of records, and the confirmation of a draft. */
#pragma once

#include "console/core/ui/ui.h"

/* Returns false if the key should have its usual effect instead. */
bool record_keys_handle(struct ui *ui, struct view *v, int key);
/* Implements `:confirm`, which a protected cluster requires in place of `y`. */
void record_keys_confirm(struct ui *ui, const struct command_call *call);
