using BenchmarkDotNet.Running;
using Torc.Benchmarks;
using Torc.Benchmarks.Baselines;
using Torc.Benchmarks.Loops;
using Torc.Benchmarks.Profiles;
using Torc.Benchmarks.StubServers;

// "check" and "record" compare with and update the baseline. "answer" runs a stub server for bench/compare, "loops"
// compares two event loops with one, and "profile" converts recorded JIT profiles for bench/train. Any other arguments
// go to BenchmarkDotNet, for example --filter '*RowMerge*'.
switch (args)
{
    case ["check", .. var filters]:
        return BaselineCommands.Check(filters);
    case ["record", .. var filters]:
        return BaselineCommands.Record(filters);
    case ["answer", var port]:
        return await AnsweringServer.Run(port);
    case ["loops"]:
        return LoopComparison.Run();
    case ["profile", var output, .. var recordings]:
        return ProfileWriter.Run(output, recordings);
    case ["help" or "--help" or "-h"]:
        Console.WriteLine(BaselineCommands.Help);
        return 0;
    default:
        BenchmarkSwitcher.FromAssembly(typeof(BenchmarkSettings).Assembly).Run(args, BenchmarkSettings.Long());
        return 0;
}
