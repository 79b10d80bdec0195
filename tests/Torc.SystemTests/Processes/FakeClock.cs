namespace Torc.SystemTests.Processes;

/// <summary>Gives a process a wrong wall clock, with libfaketime. Its monotonic clock stays right.</summary>
internal static class FakeClock
{
    /// <param name="offsetSeconds">The clock's error with its sign, such as "+0.3".</param>
    internal static string[] VariablesFor(string offsetSeconds)
    {
        string library = Directory.GetDirectories("/usr/lib")
            .Select(static folder => Path.Combine(folder, "faketime", "libfaketimeMT.so.1"))
            .FirstOrDefault(File.Exists).ShouldNotBeNull("libfaketime is missing; run .ci/setup");
        return
        [
            $"LD_PRELOAD={library}", $"FAKETIME={offsetSeconds}", "FAKETIME_DONT_FAKE_MONOTONIC=1",
            "FAKETIME_FORCE_MONOTONIC_FIX=0",
        ];
    }
}
