/* A program with ZooKeeper's C client, which has no recipes. It keeps sending multis that enlarge the tree, and follows a znode.
   applications_linux_test.go describes the commands. The argument is the servers. */
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zookeeper.h>

static zhandle_t *zh;
static atomic_int stale = 1;
static int version = -1;

static void changed(zhandle_t *handle, int type, int state, const char *path, void *context) {
	if (type != ZOO_SESSION_EVENT) stale = 1;
}

/* Reads again after an event. Like the recipes of other libraries, it repeats a read only if the connection was lost. */
static void follow(void) {
	char data[8] = {0};
	int length = sizeof data - 1;
	if (!atomic_exchange(&stale, 0)) return;
	int code = zoo_wget(zh, "/config/version", changed, NULL, data, &length, NULL);
	if (code == ZOK) version = atoi(data);
	if (code == ZCONNECTIONLOSS || code == ZOPERATIONTIMEOUT) stale = 1;
}

static int grow(void) {
	static char data[20000];
	char name[16];
	zoo_op_t steps[2];
	zoo_op_result_t results[2];
	zoo_check_op_init(&steps[0], "/", -1);
	zoo_create_op_init(&steps[1], "/c", data, sizeof data, &ZOO_OPEN_ACL_UNSAFE, 0, name, sizeof name);
	int code = zoo_multi(zh, 2, steps, results);
	zoo_delete(zh, "/c", -1);
	return code;
}

int main(int argc, char **argv) {
	char line[64];
	struct pollfd input = {.fd = 0, .events = POLLIN};
	zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
	zh = zookeeper_init(argv[1], NULL, 40000, NULL, NULL, 0);
	if (!zh) return 1;
	for (;;) {
		int has_command = poll(&input, 1, 250) > 0;
		int code = grow();
		int wanted;
		follow();
		if (!has_command) continue;
		if (!fgets(line, sizeof line, stdin)) return 0;
		if (sscanf(line, "check %d", &wanted) != 1) puts("ok");
		else if (code != ZOK) printf("a multi: %s\n", zerror(code));
		else if (version != wanted) puts("the watched value is stale");
		else puts("ok");
		fflush(stdout);
	}
}
