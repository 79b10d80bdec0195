using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Pages;

public sealed class CheckingPageTests
{
    [SystemFact]
    public void The_sample_report_is_that_of_a_recording()
    {
        using var terminal = new PageTerminal();
        File.WriteAllText(Path.Combine(terminal.Folder, "traffic.log"), """
            OK
            1800000000.000100 [0 127.0.0.1:50000] "SET" "user:1" "ada"
            1800000000.000200 [20 127.0.0.1:50002] "GET" "report:1"

            """);

        terminal.Verify("checking.md#findings", "torc check traffic.log", exitCode: 1);
    }
}
