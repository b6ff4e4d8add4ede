/* The part of a restore's preview that says how applications resume. */
#pragma once

struct action_plan;
struct catalog;

/* Adds details and notes for a complete catalog, and an omission if the backup lacks groups. */
void backup_groups_preview(struct action_plan *plan, const struct catalog *c);
