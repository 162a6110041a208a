"""Runs a gRPC server with the default settings of grpcio at each address of the command line."""
import sys
import threading
from concurrent import futures

import grpc

SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"  # grpc.health.v1.HealthCheckResponse


class Replica:
    def __init__(self, index, address):
        self.name = b"%d" % index
        self.serving = True
        self.checks = 0
        self.released = threading.Event()
        unary = grpc.unary_unary_rpc_method_handler
        methods = {
            "Name": unary(self.get_name),
            "Report": unary(self.report),
            "Watch": grpc.unary_stream_rpc_method_handler(self.watch),
            "Control": unary(self.control),
        }
        self.server = grpc.server(futures.ThreadPoolExecutor(16))
        self.server.add_generic_rpc_handlers([
            grpc.method_handlers_generic_handler("differ.Replica", methods),
            grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": unary(self.check)}),
        ])
        self.server.add_insecure_port(address)
        self.server.start()

    def get_name(self, _, context):
        if not self.serving:
            context.abort(grpc.StatusCode.UNAVAILABLE, "no database")
        return self.name

    def report(self, *_):
        self.released.wait()
        return self.name

    def watch(self, *_):
        yield b""
        self.released.wait()
        yield self.name

    def check(self, *_):
        self.checks += 1
        return SERVING if self.serving else NOT_SERVING

    def control(self, command, _):
        """Obeys a command, and returns the number of health checks so far."""
        if command == b"release":
            self.released.set()
        elif command:
            self.serving = command == b"serve"
        return b"%d" % self.checks


replicas = [Replica(index, address) for index, address in enumerate(sys.argv[1:])]
print("ready", flush=True)
threading.Event().wait()
