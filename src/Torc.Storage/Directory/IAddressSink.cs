namespace Torc.Storage.Directory;

/// <summary>
/// Receives the record addresses in a scan of a <see cref="KeyDirectory"/>, which it must not modify.
/// </summary>
public interface IAddressSink
{
    void Visit(long address);
}
