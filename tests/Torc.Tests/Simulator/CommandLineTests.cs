using Torc.Simulator;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator;

public class CommandLineTests
{
    [Fact]
    public void Valid_options_are_parsed()
    {
        CommandLine line = CommandLine.TryParse(["--seeds", "3..9", "--minutes", "0.5", "--defect", "lyingdisk", "--verbose"], out _)!;
        line.ShouldBe(new CommandLine { FirstSeed = 3, LastSeed = 9, Minutes = 0.5, Defect = Defect.LyingDisk, Provoked = Defect.LyingDisk, Verbose = true });
        CommandLine.TryParse(["--seed", "7"], out _)!.LastSeed.ShouldBe(7ul);
        CommandLine.TryParse(["--order-writes", "--changes"], out _).ShouldBe(new CommandLine { Ordered = OrderedCommands.All, Changes = true });
        CommandLine.TryParse([], out _).ShouldBe(new CommandLine());
    }

    [Theory]
    [InlineData("--transactions", false)]
    [InlineData("--units", false)]
    [InlineData("--only-transactions", true)]
    [InlineData("--only-units", true)]
    public void Transaction_options_and_their_aliases_are_parsed(string option, bool isOnly) =>
        CommandLine.TryParse([option], out _)
            .ShouldBe(new CommandLine { Transactions = true, OnlyTransactions = isOnly });

    [Theory]
    [InlineData("--seed", "x")]
    [InlineData("--seeds", "9..3")]
    [InlineData("--minutes", "0")]
    [InlineData("--defect", "none-such")]
    [InlineData("--seed")]
    [InlineData("--fast", "1")]
    public void Invalid_options_are_refused(params string[] arguments)
    {
        CommandLine.TryParse(arguments, out string problem).ShouldBeNull();
        problem.ShouldContain(arguments[0]);
    }
}
