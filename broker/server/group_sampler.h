/* Samples the progress and the lag of this broker's groups for the activity store. */
#pragma once

struct broker;

/* Needs the coordinators and broker->api.activity. */
void group_sampler_start(struct broker *broker);
/* Cancels its requests and frees it. Does nothing unless it runs. */
void group_sampler_stop(struct broker *broker);
