namespace Torc.SystemTests.Processes;

/// <summary>The servers that <c>.ci/setup</c> installs. All but Debian's exist only in the nightly run.</summary>
public enum RedisBuild
{
    Debian,
    Redis6,
    Redis8,
    Valkey9,
}
