// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {IDepositContract} from "../interfaces/IDepositContract.sol";
import {DepositData} from "../libraries/DepositData.sol";
import {Pot, Shares} from "../libraries/Shares.sol";
import {nonZero} from "../types/NonZero.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {IWithdrawalQueue} from "../interfaces/IWithdrawalQueue.sol";
import {WithdrawalRequests} from "../libraries/WithdrawalRequests.sol";
import {BondEther} from "../tokens/BondEther.sol";
import {Addresses, Chain, Parameters, toSeconds} from "../types/Parameters.sol";

/// @title Deposits, and the book of all ETH
/// @dev At any moment `pot + reserve = paid in - paid out +
///      booked profit`. So one stored number, the booked profit, is enough to tell what was paid
///      in. ETH leaves this contract to contracts alone that call nobody back: the deposit
///      contract, the queue, the system contract of EIP-7002, and at the end `WindDown`.
contract StakingPool is BondEther {
    using SafeCast for uint256;
    using SafeCast for int256;
    using Shares for Pot;

    /// @dev One storage slot.
    struct Status {
        int104 booked; // wei, the profit at the last completed count
        uint96 setAside; // wei for pools that were requested and have not deposited
        uint40 countedAt; // timestamp of the last completed count's snapshot
        bool isInDoubt;
        bool isEnded;
    }

    /// @dev What a validator needs to become active: MIN_ACTIVATION_BALANCE.
    uint256 private constant LEAST_POOL = 32 ether;
    /// @dev A new pool needs this part of the pot. So a growing network makes ever larger pools.
    uint256 private constant POOL_DIVISOR = 8;

    IDepositContract private immutable DEPOSIT_CONTRACT;
    IProducers private immutable PRODUCERS;
    address private immutable FEE_RECIPIENT;
    address private immutable POOLS;
    address private immutable COUNTS;
    address private immutable POOL_WITHDRAWALS;
    address private immutable PAYROLL;
    address private immutable WIND_DOWN;
    uint256 private immutable MIN_DEPOSIT;
    uint256 private immutable MIN_REQUEST;
    uint256 private immutable MAX_LEVERAGE;
    uint256 private immutable POOL_MAX;
    uint256 private immutable STALE_AFTER; // seconds
    uint256 private immutable FEE;
    uint256 private immutable KEPT; // basis points of a withdrawal that the exit fee leaves

    Status private _status;

    /// @dev The deployer pays `deadShares` wei.
    constructor(Addresses memory addresses, Chain memory chain, Parameters memory parameters)
        payable
        BondEther(addresses, chain, parameters)
    {
        if (msg.value != parameters.deadShares) revert DepositTooSmall(parameters.deadShares, msg.value);
        DEPOSIT_CONTRACT = IDepositContract(nonZero(chain.depositContract));
        FEE_RECIPIENT = nonZero(addresses.feeRecipient);
        POOLS = nonZero(addresses.pools);
        COUNTS = nonZero(addresses.counts);
        POOL_WITHDRAWALS = nonZero(addresses.poolWithdrawals);
        PRODUCERS = IProducers(nonZero(addresses.producers));
        PAYROLL = nonZero(addresses.payroll);
        WIND_DOWN = nonZero(addresses.windDown);
        MIN_DEPOSIT = parameters.minDeposit;
        MIN_REQUEST = parameters.minRequest;
        MAX_LEVERAGE = parameters.maxLeverage;
        POOL_MAX = parameters.poolMax;
        STALE_AFTER = toSeconds(chain, parameters.staleAfter);
        FEE = parameters.fee;
        KEPT = Shares.BASIS_POINTS - parameters.exitFee;
        _status.countedAt = uint40(block.timestamp);
    }

    modifier only(address caller) {
        if (msg.sender != caller) revert NotAllowed(msg.sender);
        _;
    }

    modifier whileOpen() {
        if (_status.isEnded) revert WoundDown();
        _;
    }

    /// @notice Takes the tips. Refuses ETH that a person sends without calling `deposit`, which
    ///         would buy no shares.
    receive() external payable only(FEE_RECIPIENT) {}

    // Questions

    /// @inheritdoc IStakingPool
    function freeEther() public view returns (int256) {
        Requests memory requests = _requests;
        // Open requests cost the lower of two sums: their values when requested, and now.
        uint256 owed = Math.min(requests.asked, _potNow().proceeds(requests.shares, KEPT));
        return int256(address(this).balance) - int256(owed + _status.setAside);
    }

    /// @inheritdoc IStakingPool
    function setAsideEther() external view returns (uint256) {
        return _status.setAside;
    }

    /// @inheritdoc IStakingPool
    function leastPool() public view returns (uint256) {
        Pot memory pot = _potNow();
        uint256 staying = pot.valueOf(pot.shares - _requests.shares);
        return Math.min(Math.max(staying / POOL_DIVISOR, LEAST_POOL), POOL_MAX) / 1 gwei * 1 gwei;
    }

    /// @inheritdoc IStakingPool
    function room() external view returns (uint256) {
        Status memory status = _status;
        return status.isEnded || status.isInDoubt || _isStale(status) ? 0 : _room(_potNow());
    }

    /// @inheritdoc IStakingPool
    function withdrawalCredentials() public view returns (bytes32) {
        return bytes32(bytes1(0x02)) | bytes32(uint256(uint160(address(this))));
    }

    /// @inheritdoc IStakingPool
    function countedAt() external view returns (uint256) {
        return _status.countedAt;
    }

    /// @inheritdoc IStakingPool
    function isInDoubt() external view returns (bool) {
        return _status.isInDoubt;
    }

    /// @inheritdoc IStakingPool
    function isEnded() external view returns (bool) {
        return _status.isEnded;
    }

    /// @inheritdoc IStakingPool
    function moment() external view returns (Moment memory) {
        return Moment({
            balance: address(this).balance.toUint128(),
            paidIn: (int256(uint256(_pot.pooled) + _reserve.amount) - _status.booked).toInt128()
        });
    }

    /// @inheritdoc IStakingPool
    function lastRequestId() external view returns (uint256) {
        return _requests.lastId;
    }

    // Deposits

    /// @inheritdoc IStakingPool
    function deposit() external payable returns (uint256 shares) {
        return _deposit(msg.sender);
    }

    /// @inheritdoc IStakingPool
    function depositFor(address receiver) external payable returns (uint256 shares) {
        return _deposit(receiver);
    }

    /// @inheritdoc IStakingPool
    function bond() external payable only(address(PRODUCERS)) returns (uint256 shares) {
        _checkCurrent();
        return _buy(_potNow(), msg.sender);
    }

    /// @inheritdoc IStakingPool
    function charge(uint256 amount, uint256 most) external returns (uint256 shares) {
        if (msg.sender != address(PRODUCERS) && msg.sender != PAYROLL) revert NotAllowed(msg.sender);
        (Pot memory pot, Reserve memory held) = _accrued();
        shares = Math.min(most, Math.mulDiv(amount, pot.shares, Math.max(pot.pooled, 1), Math.Rounding.Ceil));
        if (shares == 0) return 0;
        _burnFrom(pot, held, msg.sender, shares);
        (_pot, _reserve) = (pot, held);
    }

    // Withdrawals

    /// @inheritdoc IStakingPool
    function openRequest(address owner, uint256 amount)
        external
        only(WITHDRAWAL_QUEUE)
        whileOpen
        returns (uint256 requestId, Ask memory ask)
    {
        Pot memory pot = _potNow();
        ask.shares = Math.min(sharesOf(owner), pot.sharesFor(amount, Math.Rounding.Ceil));
        ask.value = pot.proceeds(ask.shares, KEPT);
        if (ask.value < MIN_REQUEST) revert RequestTooSmall(MIN_REQUEST, ask.value);
        _take(owner, ask.shares);
        Requests memory requests = _requests;
        requestId = ++requests.lastId;
        requests.shares = (requests.shares + ask.shares).toUint112();
        requests.asked = (requests.asked + ask.value).toUint96();
        _requests = requests;
        emit Transfer(owner, WITHDRAWAL_QUEUE, pot.valueOf(ask.shares));
        emit SharesTransferred(owner, WITHDRAWAL_QUEUE, ask.shares);
    }

    /// @inheritdoc IStakingPool
    function payRequests(Ask[] calldata asks)
        external
        only(WITHDRAWAL_QUEUE)
        whileOpen
        returns (uint256[] memory payments, Ask memory rest)
    {
        (Pot memory pot, Reserve memory held) = _accrued();
        Requests memory requests = _requests;
        payments = new uint256[](asks.length);
        uint256 available = address(this).balance - _status.setAside;
        uint256 count = 0;
        while (count < asks.length && available > 0 && rest.shares == 0) {
            (uint256 payment, Ask memory left) = pot.payment(asks[count], available, KEPT);
            uint256 burned = asks[count].shares - left.shares;
            _burnShares(pot, held, burned, payment);
            requests.shares -= uint112(burned);
            requests.asked -= uint96(asks[count].value - left.value);
            emit Transfer(WITHDRAWAL_QUEUE, address(0), payment);
            emit SharesTransferred(WITHDRAWAL_QUEUE, address(0), burned);
            available -= payment;
            (payments[count++], rest) = (payment, left);
        }
        assembly ("memory-safe") {
            // Only the requests that were reached.
            mstore(payments, count)
        }
        _requests = requests;
        _setRate(pot, held);
        uint256 sum = address(this).balance - _status.setAside - available;
        IWithdrawalQueue(WITHDRAWAL_QUEUE).receivePayments{value: sum}();
    }

    // Counts

    /// @inheritdoc IStakingPool
    function book(int256 profit, uint256 proven, uint256 timestamp, bool isDoubted) external only(COUNTS) whileOpen {
        (Pot memory pot, Reserve memory held) = _accrued();
        Status memory status = _status;
        int256 change = profit - status.booked;
        uint256 fee = 0;
        if (change < 0) {
            // Never more than there is: payments since the snapshot may have taken some, and a
            // count must not fail.
            uint256 loss = Math.min(uint256(-change), uint256(pot.pooled) + held.amount);
            _bear(pot, held, loss);
            change = -int256(loss);
        } else {
            if (pot.isWorthSomething()) fee = uint256(change) * FEE / Shares.BASIS_POINTS;
            if (fee > 0) _mintShares(pot, PAYROLL, fee);
            held.amount = (held.amount + uint256(change) - fee).toUint88();
        }
        status.booked = (status.booked + change).toInt104();
        (status.countedAt, status.isInDoubt) = (uint40(timestamp), isDoubted);
        _status = status;
        held.proven = uint40(proven / 1 ether);
        _setRate(pot, held);
        emit ProfitBooked(change, fee, pot.pooled, held.amount, pot.shares);
    }

    // Pools

    /// @inheritdoc IStakingPool
    function setAside() external only(POOLS) returns (uint256 amount) {
        _checkCurrent();
        (int256 free, uint256 least) = (freeEther(), leastPool());
        if (free < int256(least)) revert NotEnoughFreeEther(least, free);
        amount = Math.min(uint256(free), POOL_MAX);
        amount -= amount % 1 gwei;
        _status.setAside += uint96(amount);
    }

    /// @inheritdoc IStakingPool
    function release(uint256 amount) external only(POOLS) {
        _status.setAside -= uint96(amount);
    }

    /// @inheritdoc IStakingPool
    function depositToBeacon(bytes calldata publicKey, bytes calldata signature, uint256 amount) external only(POOLS) {
        _checkCurrent();
        _status.setAside -= uint96(amount);
        bytes32 credentials = withdrawalCredentials();
        bytes32 root = DepositData.dataRoot(DepositData.pubkeyRoot(publicKey), credentials, uint64(amount / 1 gwei), signature);
        DEPOSIT_CONTRACT.deposit{value: amount}(publicKey, abi.encodePacked(credentials), signature, root);
    }

    /// @inheritdoc IStakingPool
    function requestWithdrawal(bytes calldata publicKey, uint64 amount) external payable only(POOL_WITHDRAWALS) {
        WithdrawalRequests.send(publicKey, amount);
    }

    // The end

    /// @inheritdoc IStakingPool
    function end() external only(WIND_DOWN) whileOpen {
        (Pot memory pot, Reserve memory held) = _accrued();
        held.rate = 0;
        (_pot, _reserve) = (pot, held);
        (_status.isEnded, _status.isInDoubt) = (true, false);
    }

    /// @inheritdoc IStakingPool
    function returnRequest(address owner, Ask calldata ask) external only(WITHDRAWAL_QUEUE) {
        if (!_status.isEnded) revert NotWoundDown();
        _requests.shares -= uint112(ask.shares);
        _requests.asked -= uint96(ask.value);
        _give(owner, ask.shares);
        emit Transfer(WITHDRAWAL_QUEUE, owner, getPooledEthByShares(ask.shares));
        emit SharesTransferred(WITHDRAWAL_QUEUE, owner, ask.shares);
    }

    /// @inheritdoc IStakingPool
    function sweep() external only(WIND_DOWN) returns (uint256 amount) {
        if (!_status.isEnded) revert NotWoundDown();
        amount = address(this).balance;
        (bool isSent,) = WIND_DOWN.call{value: amount}("");
        assert(isSent);
    }

    /// @inheritdoc IStakingPool
    function surrender(address owner) external only(WIND_DOWN) returns (uint256 shares) {
        if (!_status.isEnded) revert NotWoundDown();
        shares = sharesOf(owner);
        _take(owner, shares);
        _give(WIND_DOWN, shares);
        emit Transfer(owner, WIND_DOWN, getPooledEthByShares(shares));
        emit SharesTransferred(owner, WIND_DOWN, shares);
    }

    // Internals

    function _deposit(address receiver) private returns (uint256 shares) {
        if (receiver == address(0) || receiver == WITHDRAWAL_QUEUE) revert ERC20InvalidReceiver(receiver);
        if (msg.value < MIN_DEPOSIT) revert DepositTooSmall(MIN_DEPOSIT, msg.value);
        _checkCurrent();
        Pot memory pot = _potNow();
        uint256 most = _room(pot);
        if (msg.value > most) revert NoRoom(most, msg.value);
        return _buy(pot, receiver);
    }

    function _buy(Pot memory pot, address receiver) private returns (uint256 shares) {
        uint256 flowed = pot.pooled - _pot.pooled;
        shares = _mintShares(pot, receiver, msg.value);
        emit Deposited(msg.sender, receiver, msg.value, shares);
        // What has flowed out of the reserve is written with the reserve.
        pot.pooled -= uint128(flowed);
        _pot = pot;
    }

    /// @dev Takes a loss (wei) from the reserve, then from all bonds alike, and only then from all
    ///      holders. The shares of bonds burn at the price before the loss.
    function _bear(Pot memory pot, Reserve memory held, uint256 loss) private {
        if (loss > held.amount) {
            uint256 shares = PRODUCERS.bearLoss(pot.cover(held.amount, loss));
            if (shares > 0) _burnFrom(pot, held, address(PRODUCERS), shares);
        }
        (uint256 pooled, uint256 amount) = pot.lose(held.amount, loss);
        (pot.pooled, held.amount) = (uint128(pooled), uint88(amount));
    }

    /// @dev Burns shares of an account. Their value goes into the reserve.
    function _burnFrom(Pot memory pot, Reserve memory held, address account, uint256 shares) private {
        _take(account, shares);
        emit Transfer(account, address(0), pot.valueOf(shares));
        emit SharesTransferred(account, address(0), shares);
        _burnShares(pot, held, shares, 0);
    }

    /// @dev Reverts unless everybody can know what a share is worth.
    function _checkCurrent() private view {
        Status memory status = _status;
        if (status.isEnded) revert WoundDown();
        if (status.isInDoubt) revert PriceInDoubt();
        if (_isStale(status)) revert PriceOutOfDate(status.countedAt, block.timestamp);
    }

    function _isStale(Status memory status) private view returns (bool) {
        return block.timestamp > status.countedAt + STALE_AFTER;
    }

    /// @dev Returns the wei by which the pot may grow.
    function _room(Pot memory pot) private view returns (uint256) {
        return Math.saturatingSub(pot.valueOf(PRODUCERS.stayingBonds()) * MAX_LEVERAGE, pot.pooled);
    }
}
