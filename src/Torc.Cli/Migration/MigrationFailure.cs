using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Commands.Migration;

namespace Torc.Cli.Migration;

/// <summary>Turns the expected failures of an import or export into a message and an exit code.</summary>
internal static class MigrationFailure
{
    /// <param name="run">
    /// Runs the migration and returns whether it succeeded. Its token is canceled by the first Ctrl-C.
    /// </param>
    /// <param name="failureAdvice">Describes the state that a failure leaves behind.</param>
    internal static Task<int> Guard(Func<CancellationToken, bool> run, Func<string> failureAdvice) =>
        Interruption.RunCancelable(cancelled =>
        {
            try
            {
                return Task.FromResult(run(cancelled) ? ExitCode.Done : ExitCode.Failed);
            }
            catch (Exception error) when (error is MigrationException or RefusedException or IOException
                or InvalidDataException or UnauthorizedAccessException or OperationCanceledException)
            {
                string cause = error is OperationCanceledException ? "interrupted" : error.Message.TrimEnd('.');
                Console.Error.WriteLine($"torc: {TerminalEscaping.Text(cause)}.\n{failureAdvice()}");
                return Task.FromResult(ExitCode.Failed);
            }
        });
}
