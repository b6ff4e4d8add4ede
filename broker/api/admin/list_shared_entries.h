#pragma once

struct request;

/* The handler of ListSharedEntries. */
void api_list_shared_entries(struct request *request);
