namespace Torc.SystemTests.Processes;

/// <summary>The servers that <c>.ci/setup</c> installs. Only the nightly run can rely on the newer ones.</summary>
public enum RedisBuild
{
    Debian,
    Redis8,
    Valkey9,
}
